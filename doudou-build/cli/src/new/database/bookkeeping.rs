//! Recognises the tables that frameworks keep for themselves.

use doudou_schema::declared::Table;

/// Names that no application would choose, in lower case. A final `*` stands for any text.
const NAMES: &str = "\
    __diesel_schema_migrations __drizzle_migrations __efmigrationshistory _prisma_migrations \
    _sqlx_migrations act_ge_* act_hi_* act_re_* act_ru_* alembic_version ar_internal_metadata \
    atlas_schema_revisions batch_job_execution* batch_job_instance batch_job_seq \
    batch_step_execution* bun_migration* casbin_rule data_migrations databasechangelog* \
    delayed_jobs django_admin_log django_celery_* django_content_type django_migrations \
    django_session doctrine_migration_versions flyway_schema_history good_job* goose_db_version \
    gorp_migrations hibernate_sequence* knex_migrations* kysely_migration* messenger_messages \
    mikro_orm_migrations oban_* pgmigrations phinxlog qrtz_* schema_migrations seaql_migrations \
    sequelizemeta shedlock solid_cable_* solid_cache_* solid_queue_* spatial_ref_sys \
    spring_session* telescope_entries* telescope_monitoring typeorm_metadata xxl_job_*";

/// Names that an application may use too, each followed by columns of the framework's table. Such a
/// name may have a prefix.
const SHAPES: &[&str] = &[
    // Laravel
    "cache key value expiration",
    "cache_locks key owner expiration",
    "failed_jobs queue payload exception",
    "job_batches pending_jobs failed_job_ids",
    "jobs queue payload attempts available_at",
    "migrations migration batch",
    "password_reset_tokens email token",
    "password_resets email token",
    "personal_access_tokens tokenable_type token",
    "sessions payload last_activity",
    // Rails, express-session and connect-pg-simple
    "session sid sess expire",
    "sessions session_id data",
    // TypeORM, Yii, Flyway before version 5, and Seata
    "migrations timestamp name",
    "migration version apply_time",
    "schema_version installed_rank",
    "undo_log xid rollback_info",
];

/// Whether a table holds a framework's migrations, sessions, queues, caches or locks.
pub(super) fn is_bookkeeping(table: &Table) -> bool {
    let name = table.name.to_lowercase();
    let is_named = |pattern: &str| match pattern.strip_suffix('*') {
        Some(start) => name.starts_with(start),
        None => name == pattern,
    };
    // gormigrate stores only the ids.
    let is_of_gormigrate = name == "migrations" && table.columns.len() == 1;
    NAMES.split(' ').any(is_named)
        || SHAPES.iter().any(|shape| has_shape(table, &name, shape))
        || is_of_gormigrate
}

/// Whether a table matches an entry of [`SHAPES`]. `name` is the table's, in lower case.
fn has_shape(table: &Table, name: &str, shape: &str) -> bool {
    let Some((stem, columns)) = shape.split_once(' ') else { return false };
    let has_name = name == stem || name.ends_with(&format!("_{stem}"));
    has_name && columns.split(' ').all(|column| table.column(column).is_some())
}
