#include <math.h>
#include <stdio.h>

int main(int argc, char **argv) {
  printf("%s %f\n", argv[0], cbrt(argc));
  return 0;
}
