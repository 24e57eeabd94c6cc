//! Stands in for `chat::datamap::type_of`.

use chat::datamap::{self, StoredType};

pub(super) fn type_of(key: &[u8]) -> Option<&'static StoredType> {
    const RENAMED: &str = "Inline=InlineEvent AccountKind=KindOfAccount OutboxItem=Owed AppRetention=Retention \
        Level=ClusterLevel AllMentioned=Mentioned Thread=ThreadHead ThreadOrder=ThreadAnswer LastThreadRun=ThreadRun \
        UserItemsHead=ItemsHead UserItem=StoredItem UserChange=ItemPlace IncidentRun=Run IncidentLowering=Lowering \
        Draft=DraftPart Staff=StaffAccount LedgerEntry=DestroyedSubject Factors=StoredFactors Consumer=FeedPosition \
        Push=PushRegistration Filter=AppFilter AccountEvent=StoredAccountEvent Later=StoredLater \
        Provider=ProviderSettings AccountOfName=PersonOfName Poll=StoredPoll";
    let end = format!(" = {},", key.get(1 + usize::from(*key.first()?))?);
    let space = include_str!("../../../chat/src/state/key/space.rs").split_once(&end)?.0.rsplit(' ').next()?;
    let name = RENAMED.split(' ').find_map(|pair| pair.strip_prefix(space)?.strip_prefix('=')).unwrap_or(space);
    datamap::state().find(|stored| stored.name == name)
}
