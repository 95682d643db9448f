#include <iostream>
#include <set>
#include <string>

int main(int argc, char **argv) {
  for (const auto &word : std::set<std::string>(argv + 1, argv + argc)) {
    std::cout << word << '\n';
  }
}
