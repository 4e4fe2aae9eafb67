<?php // Serves http_store.py, with a file for each order.
$home = getenv('HOME');
if ($_SERVER['REQUEST_METHOD'] === 'POST') {
    $order = basename(file_get_contents('php://input'));
    $file = fopen("$home/$order.order", 'c');
    $stored = flock($file, LOCK_EX) && fwrite($file, "$order\n") && fsync($file) && fsync(fopen($home, 'r'));
    http_response_code($stored ? 204 : 500);
} else {
    array_map('readfile', glob("$home/*.order"));
}
