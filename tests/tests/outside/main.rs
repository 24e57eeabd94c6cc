//! Tests that need other programs or root. `tests/run PART` runs the module of that name.

mod clients {
    mod receivers;
    mod tokens;
}

mod services {
    mod acme;
    mod balancers;
    mod bucket;
    mod clocks;
    mod helm;
    mod ldap;
    mod mail;
    mod mail_servers;
    mod moving_in;
    mod night;
    mod notices;
    mod off_site;
    mod old_tls;
    mod outages;
    mod reader;
    mod restored;
    mod shell;
    mod syslog;
    mod virus_scan;
}

mod system {
    mod alerts;
    mod dev_network;
    mod disk_faults;
    mod disk_full;
    mod images;
    mod owners;
    mod partition;
}
