#include "case.h"

CASE(sleep_ends) { SHOW(usleep(1000)); }
