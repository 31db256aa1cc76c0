//! The typed builders of conditions, queries and changes.

/// Implements `Clone` and `Debug` for a typed wrapper, without bounds on its type parameters.
macro_rules! wrapper {
    ($name:ident<$($parameter:ident),*>: Copy) => {
        impl<$($parameter),*> Copy for $name<$($parameter),*> {}
        wrapper!($name<$($parameter),*>, |this| *this);
    };
    ($name:ident<$($parameter:ident),*>) => {
        wrapper!($name<$($parameter),*>, |this| Self(this.0.clone(), std::marker::PhantomData));
    };
    ($name:ident<$($parameter:ident),*>, |$this:ident| $clone:expr) => {
        #[allow(clippy::non_canonical_clone_impl)]
        impl<$($parameter),*> Clone for $name<$($parameter),*> {
            fn clone(&self) -> Self {
                let $this = self;
                $clone
            }
        }

        impl<$($parameter),*> std::fmt::Debug for $name<$($parameter),*> {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.debug_tuple(stringify!($name)).field(&self.0).finish()
            }
        }
    };
}

mod arithmetic;
mod change;
mod column;
mod computed;
mod expr;
mod filter;
mod having;
mod inference;
mod join;
mod operand;
mod order;
mod presence;
mod search;
mod select;

pub use arithmetic::Amount;
pub use change::{Insert, IntoInsert, Set};
pub(crate) use change::{changes, whole_row};
pub use column::{Aggregate, Column, count};
pub use computed::{Computed, ComputedAggregate, Inputs, RowValue, sql};
pub use expr::Expr;
pub use filter::{Condition, Filter};
pub use having::Having;
pub use join::Joined;
pub use operand::{Assign, Comparable, Maybe, Now, Operand, now};
pub use order::{ComputedOrder, Order, Orders, Sortable};
pub use presence::{Optional, Presence, Required};
pub use search::FullText;
pub use select::{IntoQuery, Query, Selection};

/// Marks type parameters without affecting `Send` and `Sync`.
type Marker<T> = std::marker::PhantomData<fn() -> T>;
