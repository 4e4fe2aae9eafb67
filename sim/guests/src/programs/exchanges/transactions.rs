//! The main fields of the APIs of producer ids and transactions.

use trial_model::{
    protocol::{Request, Response, transactions::TransactionResult},
    units::{ProducerEpoch, ProducerId, TransactionalId},
};

use super::{
    content::{Content, list, millis},
    groups::committed,
};

fn transaction(id: &TransactionalId, producer: ProducerId, epoch: ProducerEpoch, out: &mut Content<'_>) {
    out.fields.transactional_id = Some(id.clone());
    out.producer(Some((producer, epoch)));
}

pub fn request(request: &Request, out: &mut Content<'_>) {
    match request {
        Request::InitProducerId(it) => {
            out.producer(it.current);
            if let Some((id, timeout)) = &it.transactional {
                (out.fields.transactional_id, out.fields.timeout_ms) = (Some(id.clone()), millis(*timeout));
            }
        }
        Request::AddPartitionsToTxn(it) => {
            for it in &it.transactions {
                transaction(&it.transactional_id, it.producer, it.epoch, out);
                out.all_named(&it.partitions);
            }
        }
        Request::AddOffsetsToTxn(it) => {
            transaction(&it.transactional_id, it.producer, it.epoch, out);
            out.fields.group = Some(it.group.clone());
        }
        Request::TxnOffsetCommit(it) => {
            transaction(&it.transactional_id, it.producer, it.epoch, out);
            out.member_of(&it.group, &it.member, it.generation);
            it.offsets.iter().for_each(|(partition, it)| committed(it, out.named(partition)));
        }
        Request::EndTxn(it) => {
            transaction(&it.transactional_id, it.producer, it.epoch, out);
            out.fields.commit = Some(it.result == TransactionResult::Commit);
        }
        Request::WriteTxnMarkers(it) => {
            for it in &it.markers {
                out.producer(Some((it.producer, it.epoch)));
                out.fields.commit = Some(it.result == TransactionResult::Commit);
                out.all_named(&it.partitions);
            }
        }
        Request::DescribeProducers(it) => out.all_named(&it.partitions),
        Request::DescribeTransactions(it) => out.fields.details = list(&it.transactional_ids),
        _ => {}
    }
}

pub fn response(response: &Response, out: &mut Content<'_>) {
    match response {
        Response::InitProducerId(it) => {
            out.fields.error = it.result.err();
            out.producer(it.result.ok());
        }
        Response::AddPartitionsToTxn(it) => {
            out.fields.error = it.error;
            it.transactions.iter().for_each(|it| out.errors(&it.partitions));
        }
        Response::AddOffsetsToTxn(it) => out.fields.error = it.error,
        Response::TxnOffsetCommit(it) => out.errors(&it.partitions),
        Response::EndTxn(it) => {
            out.fields.error = it.result.err();
            out.producer(it.result.ok().flatten());
        }
        Response::WriteTxnMarkers(it) => it.markers.iter().for_each(|it| out.errors(&it.1)),
        Response::DescribeProducers(it) => out.results(&it.partitions),
        Response::DescribeTransactions(it) => out.outcomes(&it.transactions),
        Response::ListTransactions(it) => out.fields.error = it.error,
        _ => {}
    }
}
