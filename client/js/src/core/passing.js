/** Refusals that end by themselves. The kit's client refuses with `offline` where others wait for a connection. */
export const PASSING = /^(offline|unavailable|outcome_unknown|overloaded|internal|rate_limited|too_many_in_flight)$/;
