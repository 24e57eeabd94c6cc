//! Addresses for the upload and the download of files.

use bytestring::ByteString;
use chat::ids::ConversationId;
use chat::wire::ServerFrame;
use node_base::net::frames::encode;
use uuid::Uuid;

use super::reads::SessionReader;
use super::work::PageRead;
use crate::clients::file_holders;
use crate::messaging::files::FileAddress;

pub(super) fn upload(size: u64) -> PageRead {
    PageRead::new(async move |reader, re| {
        let SessionReader { services, caller, device, token, .. } = &reader;
        let holder = file_holders::of_login(services, caller, device, *token).await?;
        Ok(file_address(re, services.files.begin_upload(caller, &holder, size).await?))
    })
}

pub(super) fn download(conversation: ConversationId, seq: u64, file: Uuid) -> PageRead {
    PageRead::new(async move |reader, re| {
        let SessionReader { services, caller, device, token, .. } = &reader;
        let holder = file_holders::of_login(services, caller, device, *token).await?;
        let address = services.files.address_of(&services.history, caller, &holder, (conversation, seq), file).await?;
        reader.report_reads(1);
        Ok(file_address(re, address))
    })
}

fn file_address(re: u64, FileAddress { url, until_ms }: FileAddress) -> ByteString {
    encode(&ServerFrame::FileAddress { re, url, until_ms })
}
