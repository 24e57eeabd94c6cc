//! The checker finds violations in a member's events.

use history_check::{Broken, MemberOrder, OrderPosition};

fn walk(order: MemberOrder, seqs: &[u64]) -> Broken {
    let mut broken = Broken::default();
    let mut position = OrderPosition::default();
    position.joined(Some(10), &mut broken);
    for seq in seqs {
        position.pass(order, Some(*seq), &mut broken);
    }
    broken
}

#[test]
fn a_dense_order_has_no_gaps_and_no_repetitions() {
    assert_eq!(walk(MemberOrder::Dense, &[11, 12, 13]), Broken::default());
    assert_eq!(walk(MemberOrder::Dense, &[11, 14]), Broken { gaps: 2, ..Broken::default() });
    assert_eq!(walk(MemberOrder::Dense, &[11, 11, 10]), Broken { duplicated: 2, ..Broken::default() });
    assert_eq!(walk(MemberOrder::Dense, &[12, 11]), Broken { gaps: 1, duplicated: 1, ..Broken::default() });
    assert_eq!(walk(MemberOrder::Increasing, &[12, 20]), Broken::default());
    assert_eq!(walk(MemberOrder::Increasing, &[12, 12]), Broken { duplicated: 1, ..Broken::default() });
}

#[test]
fn going_on_after_a_lost_connection_leaves_no_gap() {
    let mut broken = Broken::default();
    let mut position = OrderPosition::default();
    position.joined(Some(3), &mut broken);
    position.joined(Some(3), &mut broken);
    assert_eq!((position.last(), broken.total()), (Some(3), 0));
    position.joined(Some(5), &mut broken);
    assert_eq!((position.last(), broken.gaps), (Some(5), 2));
}
