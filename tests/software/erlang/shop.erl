%% Serves tcp_store.py, with a process for each connection and the orders in a disk_log.
main([]) ->
    case disk_log:open([{name, orders}, {file, os:getenv("HOME") ++ "/orders.log"}]) of
        {ok, orders} -> ok;
        {repaired, orders, _, _} -> ok
    end,
    {ok, Address} = inet:parse_address(os:getenv("LISTEN")),
    {ok, Listener} = gen_tcp:listen(7000, [{ip, Address}, {packet, line}, {active, false}, {reuseaddr, true}]),
    accept(Listener).

accept(Listener) ->
    {ok, Socket} = gen_tcp:accept(Listener),
    spawn(fun() ->
        {ok, Line} = gen_tcp:recv(Socket, 0),
        gen_tcp:send(Socket, [respond(Line), "ok\n"]),
        gen_tcp:close(Socket)
    end),
    accept(Listener).

respond("list\n") ->
    read(start);
respond(Order) ->
    ok = disk_log:log(orders, Order),
    ok = disk_log:sync(orders),
    [].

read(Position) ->
    case disk_log:chunk(orders, Position) of
        eof -> [];
        {Next, Orders} when is_list(Orders) -> Orders ++ read(Next)
    end.
