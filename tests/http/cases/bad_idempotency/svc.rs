use doudou_rt::{Download, Result, Upload};

#[doudou_rt::service]
pub trait Till {
    #[idempotency_key(optional)]
    async fn post_option(&self) -> Result<()>;

    #[idempotency_key(keep = "0s")]
    async fn post_keep(&self) -> Result<()>;

    #[idempotency_key]
    async fn get_total(&self) -> Result<u64>;

    #[idempotency_key]
    async fn post_report(&self) -> Result<Download>;

    #[idempotency_key]
    async fn post_scan(&self, scan: Upload) -> Result<()>;

    #[idempotency_key]
    async fn post_own(&self, #[header] idempotency_key: String) -> Result<()>;

    #[idempotency_key]
    #[annotation(idempotent = "false")]
    async fn post_never(&self) -> Result<()>;
}
