create table orders (
    id    text primary key,
    item  text   not null,
    cents bigint not null
);

create table outbox (
    id       bigint generated always as identity primary key,
    order_id text not null,
    payload  text not null
);
