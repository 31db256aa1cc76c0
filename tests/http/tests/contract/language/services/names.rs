//! Keywords, names that generated code uses itself, and names in other scripts.

use doudou_rt::{Context, Result, Upload};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
#[security(none)]
pub trait 服务 {
    async fn get_用户(&self, 编号: u64) -> Result<用户> {
        Ok(用户 { a_été: 编号, r#type: Вид::Один })
    }

    #[post("/größe/{名}")]
    async fn größe(&self, 名: u8, 文件: Option<Upload>, имя: u8) -> Result<[u8; 3]> {
        Ok([名, 文件.iter().len() as u8, имя])
    }

    #[post("/match/{type}")]
    async fn r#match(&self, r#type: u8, #[header] r#fn: u8, #[cookie] r#in: u8, r#gen: u8) -> Result<[u8; 4]> {
        Ok([r#type, r#fn, r#in, r#gen])
    }

    #[post("/locals/{captures}")]
    async fn locals(
        &self,
        _request: Context,
        captures: u8,
        service: u8,
        service_2: u8,
        parts: u8,
        context: u8,
        operation: u8,
        result: u8,
        bytes: u8,
        key: u8,
        value: u8,
        #[garde(range(min = 1))] findings: u8,
    ) -> Result<[u8; 11]> {
        Ok([captures, service, service_2, parts, context, operation, result, bytes, key, value, findings])
    }

    async fn file(
        &self,
        #[query] body: u8,
        #[query] form: u8,
        #[query] multipart_file: u8,
        encode_file: u8,
        _upload: Option<Upload>,
    ) -> Result<Future> {
        Ok(Future { r#ref: 0, r#mod: [body, form, multipart_file, encode_file] })
    }

    #[get("/pairs/{a}/{b}")]
    async fn pair(&self, a: u8, b: u8) -> Result<[u8; 2]> { Ok([a, b]) }
    #[put("/pairs/{b}/{a}")]
    async fn swapped_pair(&self, a: u8, b: u8) -> Result<[u8; 2]> { Ok([a, b]) }

    async fn answer(&self, head: u8, answer: u8, server: u8, route: u8, path: u8) -> Result<[u8; 5]> {
        Ok([head, answer, server, route, path])
    }
    #[post("/head")]
    async fn head(&self) -> Result<()> { Ok(()) }
    async fn server(&self, group_0: u8) -> Result<u8> { Ok(group_0) }

    async fn file_header_0(&self) -> Result<u8> { Ok(0) }
    async fn form_of_file(&self, client: u8) -> Result<u8> { Ok(client) }
    async fn from(&self) -> Result<u8> { Ok(1) }
    async fn into(&self) -> Result<u8> { Ok(2) }
    async fn clone(&self) -> Result<u8> { Ok(3) }
    async fn call(&self) -> Result<u8> { Ok(4) }
    async fn with_seed(&self) -> Result<u8> { Ok(5) }
    async fn grösse(&self) -> Result<u8> { Ok(6) }

    #[security(api_key(header = "apikey") | api_key(query = "apikey"))]
    async fn get_report(&self) -> Result<()> { Ok(()) }

    #[security(api_key(query = "密钥") | api_key(query = "钥匙"))]
    async fn get_secret(&self) -> Result<()> { Ok(()) }
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct 用户 {
    pub a_été: u64,
    pub r#type: Вид,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "类型")]
pub enum Вид {
    Один,
}

#[derive(Debug, doudou_rt::Schema)]
pub struct Future {
    #[header]
    pub r#ref: u8,
    pub r#mod: [u8; 4],
}
