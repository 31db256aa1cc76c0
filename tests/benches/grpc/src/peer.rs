//! The service on tonic and prost. It builds its messages directly, without a conversion.

use tonic::{Request, Response, Status};

use crate::proto::users_service_server::UsersService;
use crate::proto::{
    Direction, GetPingRequest, GetPingResponse, GetUserRequest, GetUserResponse, PageQuery,
    PageUsersRequest, PageUsersResponse, User, UserPage,
};
use crate::{svc, users};

pub(crate) struct Peer;

type Answer<T> = Result<Response<T>, Status>;

fn user(id: u64, dept: u32) -> User {
    let svc::User { id, name, phone, dept, created_at } = users::user(id, dept);
    User { id, name, phone, dept, created_at }
}

#[tonic::async_trait]
impl UsersService for Peer {
    async fn page_users(&self, request: Request<PageUsersRequest>) -> Answer<PageUsersResponse> {
        let Some(PageQuery { filter: Some(filter), page: Some(page) }) = request.into_inner().query
        else {
            return Err(Status::invalid_argument("the query is incomplete"));
        };
        let total = 100;
        let start = (page.page_no - 1) * page.size;
        let end = (start + page.size).min(total);
        let downwards = page
            .orders
            .iter()
            .any(|order| order.column == "id" && order.direction() == Direction::Desc);
        let ids = (start..end).map(|index| if downwards { total - index } else { index + 1 });
        let items = ids.map(|id| user(id, filter.dept)).collect();
        let page = UserPage {
            items,
            page_no: page.page_no,
            size: page.size,
            total,
            has_next: end < total,
        };
        Ok(Response::new(PageUsersResponse { result: Some(page) }))
    }

    async fn get_user(&self, request: Request<GetUserRequest>) -> Answer<GetUserResponse> {
        Ok(Response::new(GetUserResponse { result: Some(user(request.get_ref().id, 10)) }))
    }

    async fn get_ping(&self, _: Request<GetPingRequest>) -> Answer<GetPingResponse> {
        Ok(Response::new(GetPingResponse { result: users::ping() }))
    }
}
