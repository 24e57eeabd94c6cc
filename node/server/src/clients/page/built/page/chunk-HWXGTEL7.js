var n=/^(offline|unavailable|outcome_unknown|overloaded|internal|rate_limited|too_many_in_flight)$/;export{n as a};
