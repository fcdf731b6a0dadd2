//! HTTP on the relay's own port.

mod connection;
mod stream;

use std::net::IpAddr;

use axum::body::Body;
use hyper::body::Incoming;
use hyper::{Request, Response, StatusCode};

use super::Relay;
use super::clients::Seat;

impl Relay {
    async fn respond(&self, _: Request<Incoming>, _: &Seat, _: IpAddr) -> Response<Body> {
        axum::response::IntoResponse::into_response(StatusCode::NOT_FOUND)
    }
}
