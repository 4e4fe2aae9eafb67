// Keeps each order as a file. It responds after the file is synced.
using System;
using System.IO;
using System.Linq;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

var orders = Directory.CreateDirectory(Path.Join(Environment.GetEnvironmentVariable("HOME"), "orders")).FullName;
var app = WebApplication.CreateBuilder(args).Build();

app.MapPost("/orders", async (HttpRequest request) =>
{
    var order = await new StreamReader(request.Body).ReadToEndAsync();
    await using var file = File.OpenWrite(Path.Join(orders, Path.GetFileName(order)));
    await file.WriteAsync(System.Text.Encoding.UTF8.GetBytes(order));
    file.Flush(flushToDisk: true);
    return Results.Created();
});
app.MapGet("/orders", () => string.Join('\n', Directory.GetFiles(orders).Select(File.ReadAllText)));
app.Run();
