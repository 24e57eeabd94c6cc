//! Addresses of files. They are sealed, so that they reveal nothing, and every node can check what an address permits.

use std::convert::Infallible;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::body::{FileKey, for_each_file};
use chat::codec::{self, Kind};
use chat::ids::{AppId, ConversationId, DeviceId, KeyId, UserId};
use chat::limits;
use chat::wire::{Attachment, Body, FILES_PATH};
use node_auth::{Identity, SignedToken};
use node_base::access_seal::access_sealer;
use node_base::clock::unix_ms;
use serde::{Deserialize, Serialize};
use storage::WordSealer;
use uuid::Uuid;

use super::{FileAddress, FileService};

const PURPOSE: &str = "file address v1";

/// The permission in an address. The order of variants and fields is the format of addresses that clients have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Grant {
    /// Permits to upload a file, and to send messages with it.
    Upload(UploadGrant),
    /// Permits to download a file of a message, as long as this user may read the message.
    Download(DownloadGrant),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct UploadGrant {
    pub(crate) file: Uuid,
    /// Seals the file. No one else has this key until a message refers to the file.
    pub(crate) key: [u8; 32],
    pub(crate) app: AppId,
    pub(crate) user: UserId,
    pub(crate) size: u64,
    pub(crate) until_ms: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DownloadGrant {
    pub(crate) file: Uuid,
    pub(crate) app: AppId,
    pub(crate) user: UserId,
    pub(crate) conversation: ConversationId,
    pub(crate) seq: u64,
    pub(crate) until_ms: u64,
}

impl Grant {
    pub(crate) fn until_ms(&self) -> u64 {
        match self {
            Self::Upload(UploadGrant { until_ms, .. }) | Self::Download(DownloadGrant { until_ms, .. }) => *until_ms,
        }
    }

    /// Returns the user whom the address was given to.
    pub(crate) fn identity(&self) -> Identity {
        match self {
            Self::Upload(UploadGrant { app, user, .. }) | Self::Download(DownloadGrant { app, user, .. }) => {
                Identity { app: app.clone(), user: user.clone() }
            }
        }
    }
}

/// What the caller used to get an address. The address ends with it. The order of variants and fields is the format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum AddressHolder {
    /// `revoked_ms`: the last revocation of this device's logins before the address was issued. The time of issue would
    /// depend on clocks, and would give a file a new address with each request.
    Login {
        device: DeviceId,
        revoked_ms: u64,
        /// `None` after a login without a token.
        token: Option<HolderToken>,
    },
    ApiKey(KeyId),
}

/// What an address records of a login's token, so that it ends when the token is revoked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HolderToken {
    /// The whole id of the signing key would make the address too long for a message.
    key_hash: [u8; 8],
    pub(crate) issued_ms: u64,
}

impl HolderToken {
    pub(crate) fn of(token: &SignedToken) -> Self {
        Self { key_hash: short_hash(&token.key), issued_ms: token.issued_ms }
    }

    pub(crate) fn is_signed_by(&self, key: &KeyId) -> bool {
        self.key_hash == short_hash(key)
    }
}

fn short_hash(key: &KeyId) -> [u8; 8] {
    *blake3::hash(key.as_str().as_bytes()).as_bytes().first_chunk().expect("BLAKE3 has 32 bytes")
}

/// The content of an address. Those of [`FileService::upload_address`] have no holder.
pub(crate) struct OpenedAddress {
    pub(crate) grant: Grant,
    pub(crate) holder: Option<AddressHolder>,
}

impl OpenedAddress {
    fn decode(plain: &[u8]) -> Option<Self> {
        match codec::decode(Kind::Peer, plain) {
            Ok((grant, holder)) => Some(Self { grant, holder: Some(holder) }),
            Err(_) => Some(Self { grant: codec::decode(Kind::Peer, plain).ok()?, holder: None }),
        }
    }
}

impl FileService {
    pub(super) fn address(&self, grant: &Grant, holder: &AddressHolder) -> FileAddress {
        let plain = codec::encode(Kind::Peer, &(grant, holder));
        FileAddress { url: self.url(&plain.expect("ids are short")), until_ms: grant.until_ms() }
    }

    /// Gives addresses back to the files of a stored message, so that `owner` can send it. Other names stay as they are.
    pub(crate) fn restore_addresses(&self, owner: &Identity, body: &mut Body, files: &[FileKey]) {
        let restore = |name: &mut String| {
            if let Some(file) = files.iter().find(|file| file.id.to_string() == *name) {
                let Identity { app, user } = owner.clone();
                let until_ms = unix_ms() + limits::FILE_ADDRESS_MS;
                let grant = UploadGrant { file: file.id, key: file.key, app, user, size: file.size, until_ms };
                *name = self.upload_address(grant);
            }
        };
        let each = &mut |attachment: &mut Attachment| {
            restore(&mut attachment.file);
            attachment.thumbnail.iter_mut().for_each(restore);
            Ok::<(), Infallible>(())
        };
        let Ok(()) = for_each_file(body, each);
    }

    /// The address of an upload that no login or API key holds.
    pub(super) fn upload_address(&self, grant: UploadGrant) -> String {
        self.url(&codec::encode(Kind::Peer, &Grant::Upload(grant)).expect("ids are short"))
    }

    /// No client is served before the cluster has started.
    fn address_sealer(&self) -> WordSealer {
        let lasting = &self.0.addresses;
        self.cluster().map_or_else(|_| lasting.clone(), |cluster| access_sealer(cluster, lasting))
    }

    fn url(&self, plain: &[u8]) -> String {
        // Deterministic, so that browsers can cache the file by its address.
        format!("{FILES_PATH}/{}", URL_SAFE_NO_PAD.encode(self.address_sealer().seal_same(PURPOSE, plain)))
    }

    /// Decodes an address, with or without the service's own address before it. `None` if it is invalid or has expired.
    pub(crate) fn open_with_holder(&self, address: &str) -> Option<OpenedAddress> {
        let path = address.split(['?', '#']).next()?;
        let sealed = URL_SAFE_NO_PAD.decode(path.rsplit('/').next()?).ok()?;
        let plain = self.address_sealer().open(PURPOSE, &sealed).ok()?;
        OpenedAddress::decode(&plain).filter(|opened| opened.grant.until_ms() > unix_ms())
    }

    /// Does the same for a caller that has credentials of its own.
    pub(crate) fn open_address(&self, address: &str) -> Option<Grant> {
        self.open_with_holder(address).map(|opened| opened.grant)
    }
}

#[cfg(test)]
mod tests {
    use chat::limits::{FILE_ADDRESS_BYTES, ID_BYTES};
    use storage::ClusterKey;

    use super::*;

    #[test]
    fn addresses_with_and_without_a_holder_are_read_and_the_longest_fits_a_message() {
        let long = |letter: &str| letter.repeat(ID_BYTES);
        let user = UserId::new(long("u")).unwrap();
        let grant = Grant::Download(DownloadGrant {
            file: Uuid::max(),
            app: AppId::new(long("a")).unwrap(),
            conversation: ConversationId::private(user.clone(), UserId::new(long("v")).unwrap()),
            user,
            seq: u64::MAX,
            until_ms: u64::MAX,
        });
        let key = KeyId::new("k1").unwrap();
        let token = HolderToken::of(&SignedToken { key: key.clone(), issued_ms: u64::MAX, expires_ms: 0, id: None });
        assert!(token.is_signed_by(&key) && !token.is_signed_by(&KeyId::new("k2").unwrap()));
        let device = DeviceId::new(long("d")).unwrap();
        let holder = AddressHolder::Login { device, revoked_ms: u64::MAX, token: Some(token) };
        let old = OpenedAddress::decode(&codec::encode(Kind::Peer, &grant).unwrap()).unwrap();
        assert!(old.grant == grant && old.holder.is_none());
        let plain = codec::encode(Kind::Peer, &(&grant, &holder)).unwrap();
        let new = OpenedAddress::decode(&plain).unwrap();
        assert!(new.grant == grant && new.holder == Some(holder));

        let sealed = WordSealer::new(&ClusterKey::from_bytes([3; 32])).seal_same(PURPOSE, &plain);
        let url = format!("https://chat.example.org{FILES_PATH}/{}", URL_SAFE_NO_PAD.encode(sealed));
        assert!(url.len() <= FILE_ADDRESS_BYTES, "{}", url.len());
    }
}
