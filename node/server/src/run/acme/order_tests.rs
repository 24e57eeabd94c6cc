use hyper::Response;
use serde_json::{Value, json};

use super::*;

const NAME: &str = "chat.example.org";

/// The answer in which an authority first reports that its check failed. With Pebble that depends on timing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RefusalIn {
    Challenge,
    Order,
    Authorization,
}

impl RefusalIn {
    fn answer(self, path: &str) -> Value {
        let url = |path: &str| format!("https://authority.example/{path}");
        let problem = json!({ "type": "urn:ietf:params:acme:error:connection", "detail": "port 443 is closed" });
        let error = |answer| (self == answer).then(|| problem.clone());
        let challenge = |answer| {
            let url = url("challenge");
            json!({ "type": "tls-alpn-01", "url": url, "token": "t", "status": "pending", "error": error(answer) })
        };
        match path {
            "/directory" => json!({ "newNonce": url("nonce"), "newAccount": url("account"), "newOrder": url("order") }),
            "/order" => json!({ "status": "pending", "authorizations": [url("name")], "finalize": url("end") }),
            "/created" => json!({
                "status": "invalid", "authorizations": [url("name")], "finalize": url("end"), "error": error(Self::Order),
            }),
            "/name" => json!({
                "identifier": { "type": "dns", "value": NAME },
                "status": "pending",
                "challenges": [challenge(Self::Authorization)],
            }),
            "/challenge" => challenge(Self::Challenge),
            _ => json!({}),
        }
    }
}

impl HttpClient for RefusalIn {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> Pin<Box<dyn Future<Output = Result<BytesResponse, Error>> + Send>> {
        let body = Full::new(Bytes::from(self.answer(request.uri().path()).to_string()));
        let head = Response::builder().header("replay-nonce", "n");
        let response = head.header("location", "https://authority.example/created").body(body).unwrap();
        Box::pin(async move { Ok(response.into()) })
    }
}

async fn order_at(authority: RefusalIn) -> anyhow::Result<()> {
    let wanted = NewAccount { contact: &[], terms_of_service_agreed: true, only_return_existing: false };
    let directory = "https://authority.example/directory".to_owned();
    let (account, _) = Account::builder_with_http(Box::new(authority)).create(&wanted, directory, None).await?;
    let order = account.new_order(&NewOrder::new(&[Identifier::Dns(NAME.to_owned())])).await?;
    let mut order = OpenOrder { order, name: NAME.to_owned() };
    order.start_check().await?;
    order.finish().await.map(drop)
}

#[tokio::test]
async fn a_failed_check_has_the_same_reason_whichever_answer_reports_it() {
    for authority in [RefusalIn::Challenge, RefusalIn::Order, RefusalIn::Authorization] {
        let reason = order_at(authority).await.unwrap_err().to_string();
        assert_eq!(
            reason, "the certificate authority could not validate chat.example.org: port 443 is closed",
            "{authority:?}"
        );
    }
}
