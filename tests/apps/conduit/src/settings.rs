use doudou_rt::{Settings, config::Secret};

#[derive(Clone, Settings)]
pub struct Conduit {
    /// The most articles in one response.
    #[default(100)]
    pub max_page_size: u32,
    /// The relay for mails, such as `smtp://localhost:25`. Without it, mails are only logged.
    pub smtp_url: Option<Secret>,
    /// The sender of mails.
    #[default("Conduit <hello@example.com>")]
    pub mail_from: lettre::message::Mailbox,
}
