//! ShareGroupDescribe, key 77: describes share groups. Its messages have fewer fields than those of ConsumerGroupDescribe,
//! and no others.

use super::{
    ConsumerGroupDescribe, Exchange, ShareGroupDescribe,
    consumer_group_describe::{ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse},
    needs,
};
use crate::protocol::ErrorCode;

impl Exchange for ShareGroupDescribe {
    type Request = ConsumerGroupDescribeRequest;
    type Response = ConsumerGroupDescribeResponse;

    fn refused(request: &Self::Request, error: ErrorCode) -> Self::Response {
        ConsumerGroupDescribe::refused(request, error)
    }
}

needs! {
    ShareGroupDescribe(request, rights)
    each it in groups => groups: rights.group(Describe, it);
    conceal(response, sees) <ConsumerGroupDescribe as super::NeedsRights>::conceal(response, sees);
}
