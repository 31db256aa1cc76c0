use futures_util::stream::{self, BoxStream, TryStreamExt};
use tonic::{Request, Response, Result, Streaming};

tonic::include_proto!("chat");

/// Serve it with `Server::fallback(chat_server::ChatServer::new(Loud))`.
pub struct Loud;

#[tonic::async_trait]
impl chat_server::Chat for Loud {
    type TalkStream = BoxStream<'static, Result<Line>>;

    async fn talk(&self, lines: Request<Streaming<Line>>) -> Result<Response<Self::TalkStream>> {
        let loud = lines.into_inner().map_ok(|line| Line { text: line.text.to_uppercase() });
        Ok(Response::new(Box::pin(loud)))
    }
}

/// Calls another gRPC service.
pub async fn ask(url: String, text: String) -> doudou_rt::Result<Option<Line>> {
    let mut client = chat_client::ChatClient::connect(url).await?;
    Ok(client.talk(stream::iter([Line { text }])).await?.into_inner().message().await?)
}
