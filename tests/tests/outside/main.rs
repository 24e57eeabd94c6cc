//! Tests that need other programs or root. `tests/run PART` runs the module of that name.

mod clients {
    mod receivers;
}

mod services {
    mod acme;
    mod balancers;
    mod clocks;
    mod ldap;
    mod moving_in;
    mod notices;
}

mod system {
    mod alerts;
    mod disk_faults;
    mod disk_full;
    mod images;
    mod partition;
}
