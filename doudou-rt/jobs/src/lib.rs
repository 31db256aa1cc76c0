//! Jobs and schedules, stored in the database of the service.
