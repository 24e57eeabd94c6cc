// What can fail in a call, beside the refusals of the service.

/** @type {Record<string, string>} */
const SENTENCES = {
  call_failed: "The call could not be set up.",
  call_in_progress: "You are already in a call with this person.",
  calls_unsupported: "Calls need a browser with WebRTC, and a page with HTTPS.",
  camera_busy: "The camera does not start. Another program may be using it.",
  camera_missing: "No camera was found.",
  camera_refused: "This page may not use the camera. Allow it in the browser's settings.",
  forbidden_by_page: "The site does not let this page use the microphone or the camera.",
  microphone_busy: "The microphone does not start. Another program may be using it.",
  microphone_missing: "No microphone was found.",
  microphone_refused: "This page may not use the microphone. Allow it in the browser's settings.",
  no_route: "No connection to the other person was found. A firewall may be in the way.",
  not_switched_on: "This service has no calls.",
  screen_refused: "The screen cannot be shared here.",
  unavailable: "The service cannot be reached now.",
};

/** @param {string} name @param {unknown} [cause] The browser's error. @returns {Error} */
export const callError = (name, cause) => Object.assign(new Error(SENTENCES[name]), { name, cause });
