module kafkatrial

go 1.23
