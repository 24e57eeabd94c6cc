//! The core on real processes: these tests need no other program, no root and no quiet machine.

mod accounts {
    mod colleagues;
    mod directory;
    mod find_people;
    mod impostors;
    pub(crate) mod invitations;
    mod logins;
    mod lost_phone;
    mod mail_login;
    pub(crate) mod password_reset;
    mod passwords;
    pub(crate) mod second_factor;
    mod shared_addresses;
    mod staff_list;
    mod unclaimed;
    mod ways_in;
    mod web_views;
}

mod backends {
    mod apps;
    mod backend_week;
    mod contacts;
    mod deep_bodies;
    mod everyday;
    mod filters;
    mod incoming_hooks;
    mod lock_screens;
    mod marketplace;
    mod metadata;
    mod moderators;
    mod notifications;
    mod parity;
    mod push;
    mod server_api;
    mod sleeping_phones;
    mod to_everyone;
    mod webhooks;
}

mod backups {
    mod backup;
    mod backup_damage;
    mod backup_moment;
    mod data_damage;
    mod off_site;
    mod rescue;
    mod site;
    mod undone;
}

mod bad_input;

mod bench {
    mod day;
    mod load;
    mod long_history;
    mod replay;
    mod retries;
}

mod cluster {
    mod addresses;
    pub(crate) mod certificates;
    mod elsewhere;
    mod fitness;
    mod frozen;
    mod gaps;
    mod identity;
    mod joining;
    mod leaving;
    mod local_reads;
    mod power;
    mod restarts;
    mod returns;
    mod rollbacks;
    mod stolen_machine;
}

mod every_feature;

mod files {
    mod attachments;
    mod broadcasts;
    mod file_copies;
    mod file_guards;
    mod file_outage;
    mod link_previews;
}

mod imports {
    mod convert;
    mod convert_matrix;
    mod importing;
}

mod messaging {
    mod by_key;
    mod calls;
    mod chat;
    mod deferred;
    mod expiry;
    mod folders;
    mod groups;
    mod later;
    mod lists;
    mod live;
    mod live_guests;
    mod messages;
    mod polls;
    mod presence;
    mod receipts;
    mod recent;
    mod scripts;
    mod search;
    mod team;
    mod threads;
    mod unread;
}

mod operators {
    mod admin_listener;
    mod dev;
    mod dev_faults;
    mod doctor;
    mod kubernetes;
    mod mail_faults;
    mod manual;
    mod metrics;
    mod monitoring;
    mod notice_fallback;
    mod notice_marks;
    mod outages;
    mod output;
    mod staff;
    mod unmatched;
    mod unread_log;
}

mod privacy {
    mod canary;
    mod claims;
    mod consent;
    mod disclosure;
    mod erasure;
    mod isolation;
    mod keys;
    mod moved;
    mod own_copy;
    mod rights;
}

mod releases;

mod security {
    mod access_changes;
    mod announcements;
    mod assessment;
    mod audit;
    mod audit_copies;
    mod audit_proofs;
    mod bystanders;
    mod containment;
    mod containment_data;
    mod containment_kinds;
    mod detection;
    mod drill;
    mod every_rule;
    mod evidence;
    mod hands;
    mod incident_cli;
    mod incidents;
    mod office;
    mod officer_day;
    mod officers;
    mod one_attack;
    mod places;
    pub(crate) mod side_doors;
    mod signals;
    mod staff_reach;
}

mod sessions {
    mod cuts;
    mod guards;
    mod last_requests;
    mod never_reads;
    mod protocol;
    mod proxies;
    mod rates;
    mod websocket;
}

mod storage {
    mod broken_wal;
    mod compaction;
    mod damage;
    mod retention;
}
