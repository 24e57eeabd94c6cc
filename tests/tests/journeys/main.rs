//! Loads, long stories and measurements. `just journeys PART` runs them one after the other, with the optimised program.

mod backends {
    mod api_rate;
    mod backend_waits;
    mod event_polling;
    mod order_system;
    mod saml;
    mod scim;
}

mod hosts {
    mod distant;
    mod half_failures;
    mod network;
    mod thin_link;
    mod traffic;
}

mod imports {
    mod large_export;
    mod synapse;
}

mod loads {
    mod budget;
    mod costs;
    mod crowds;
    mod full_limits;
    mod growth;
    mod idle;
    mod many_files;
    mod overload;
    mod resumes;
    mod rolling;
    mod search_speed;
    mod size;
    mod soak;
    mod subscribers;
    mod uninvited;
}

mod operations {
    mod last_release;
    mod new_machines;
    mod reproducible;
    mod stuck_job;
    mod year;
}

mod security {
    mod containment_times;
    mod node_rules;
    mod people;
}
