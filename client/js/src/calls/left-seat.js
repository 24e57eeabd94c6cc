// In Firefox, the request to hang up does not get out of a page that is being left. The tab's next page sends it.
// Where storage is forbidden, the other side ends the call once it has lost the route.

const KEY = "campanile-left-seat";

/** @param {string} seat */
export function noteLeftSeat(seat) {
  try {
    sessionStorage.setItem(KEY, seat);
  } catch {}
}

/** The note stays, because this page may be left before it has connected. No later call has the same seat. */
export function leftSeat() {
  try {
    return sessionStorage.getItem(KEY);
  } catch {
    return null;
  }
}
