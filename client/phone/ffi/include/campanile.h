/* Campanile's client for phones. docs/reference/c-interface.md describes the JSON.
 *
 * Every text is JSON in UTF-8 and ends with a zero byte. Arguments are only read during the call.
 * A result is never NULL, and is released with campanile_free.
 * A call that fails returns {"error": {"name": "...", "code": 0, "message": "..."}}.
 *
 * The library starts no threads and calls nothing back. Any thread may call it, and calls for one
 * handle wait for each other. They wait for the disk too, so keep them off the main thread.
 */
#ifndef CAMPANILE_H
#define CAMPANILE_H

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Opens a client and its store. Returns {"handle": N}. */
char *campanile_open(const char *options);

/* Takes one input, stores what it changes, and returns what the caller has to do and to show. */
char *campanile_step(uint64_t handle, const char *input);

/* Closes a client and its store. A handle that is not open is ignored. */
void campanile_close(uint64_t handle);

/* The same for a garbage collector, which passes the handle as a pointer, also where that has 32 bits. */
void campanile_finalize(void *handle);

/* Does what needs no client: makes keys for notifications, decrypts one, or deletes a store. */
char *campanile_call(const char *request);

/* Releases a result. NULL is ignored. */
void campanile_free(char *result);

#ifdef __cplusplus
}
#endif

#endif
