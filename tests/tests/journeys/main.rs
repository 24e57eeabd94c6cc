//! Loads, long stories and measurements. `just journeys PART` runs them one after the other, with the optimised program.

mod backends {
    mod backend_waits;
    mod event_polling;
    mod order_system;
    mod saml;
}

mod loads {
    mod crowds;
    mod growth;
    mod idle;
    mod many_files;
    mod overload;
    mod resumes;
    mod search_speed;
    mod subscribers;
    mod uninvited;
}

mod operations {
    mod last_release;
    mod new_machines;
    mod year;
}

mod security {
    mod containment_times;
    mod people;
}
