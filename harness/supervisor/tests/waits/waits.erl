%% Waits for the given milliseconds in each way that the runtime offers, and prints how long each took.
-module(waits).
-export([main/1]).

measure(Name, Wait) ->
    {Microseconds, _} = timer:tc(Wait),
    io:format("~s ~b~n", [Name, (Microseconds + 999) div 1000]).

main([Text]) ->
    Ms = list_to_integer(Text),
    {ok, Listener} = gen_tcp:listen(0, [{ip, loopback}, {active, false}]),
    io:format("ready~n"),
    measure("receive", fun() -> receive after Ms -> ok end end),
    measure("send_after", fun() -> erlang:send_after(Ms, self(), due), receive due -> ok end end),
    measure("accept", fun() -> {error, timeout} = gen_tcp:accept(Listener, Ms) end).
