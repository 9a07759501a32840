//! What kinds remember during a session, so that they do not read an unchanged file again.

use std::{
    any::Any,
    sync::{Arc, Mutex},
};

use hosts::lock;

/// One cache of each type. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Caches(Arc<Mutex<Vec<Arc<dyn Any + Send + Sync>>>>);

impl Caches {
    pub fn of<T: Any + Send + Sync + Default>(&self) -> Arc<T> {
        let mut caches = lock(&self.0);
        let known = caches
            .iter()
            .find_map(|cache| Arc::clone(cache).downcast().ok());
        known.unwrap_or_else(|| {
            let new = Arc::new(T::default());
            caches.push(new.clone());
            new
        })
    }
}
