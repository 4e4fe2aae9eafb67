module kafkatrial

go 1.27.0
