create database shop;
create table shop.booked (id varchar(40) primary key);
create user ledger;
grant all on shop.* to ledger;
