//! Calls that one thread makes together reach each node at once: in one write to its socket, or in one step of its core. So the
//! prewrites of a transaction share their messages and their fsync, however many ranges they go to.

use std::cell::RefCell;

type Delivery = Box<dyn FnOnce()>;

thread_local! {
    /// What is left to do at the end of [`together`]; `None` outside of it.
    static DELIVERIES: RefCell<Option<Vec<Delivery>>> = const { RefCell::new(None) };
}

/// Runs `calls`, which must not block. The requests that it makes wait until it returns, and then share one message to each node.
pub fn together<T>(calls: impl FnOnce() -> T) -> T {
    struct DeliverOnDrop;
    impl Drop for DeliverOnDrop {
        fn drop(&mut self) {
            DELIVERIES.take().into_iter().flatten().for_each(|deliver| deliver());
        }
    }
    let _outermost = (!is_gathering()).then(|| {
        DELIVERIES.set(Some(Vec::new()));
        DeliverOnDrop
    });
    calls()
}

pub(crate) fn is_gathering() -> bool {
    DELIVERIES.with_borrow(Option::is_some)
}

/// Has a node take up the calls that are queued for it: now, or at the end of [`together`].
pub(crate) fn deliver(delivery: impl FnOnce() + 'static) {
    if is_gathering() {
        DELIVERIES.with_borrow_mut(|deliveries| deliveries.get_or_insert_default().push(Box::new(delivery)));
    } else {
        delivery();
    }
}

#[cfg(test)]
mod tests {
    use std::{cell::Cell, rc::Rc};

    use super::*;

    #[test]
    fn deliveries_wait_for_the_end_of_the_outermost_group() {
        let delivered = Rc::new(Cell::new(0));
        let call = || {
            let delivered = Rc::clone(&delivered);
            deliver(move || delivered.set(delivered.get() + 1));
        };
        together(|| {
            call();
            together(call);
            assert_eq!(delivered.get(), 0);
        });
        assert_eq!(delivered.get(), 2);
        call();
        assert_eq!(delivered.get(), 3);
    }
}
