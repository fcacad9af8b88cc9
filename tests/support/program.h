// Runs the program under test as a child process and reads its output.
#pragma once

#include <sys/types.h>

#include <functional>
#include <string>
#include <vector>

#include "io/fd.h"
#include "tests/support/fixtures.h"

namespace chainring {

[[nodiscard]] std::string program_path();

class Program {
 public:
  explicit Program(const std::vector<std::string>& arguments, const std::string& path = program_path());
  ~Program();  // Kills it if it still runs. The test fails if its output reports a failed assertion.

  // Reads both outputs until `holds` returns true. Returns false when the program ends first, or after half a minute.
  bool until(const std::function<bool()>& holds);
  void signal(int number);
  void close_outputs();  // as when the reader of a pipe exits
  // Its exit status, or 128 plus the number of the signal that ended it.
  int wait();

  [[nodiscard]] pid_t pid() const { return pid_; }
  std::string out;
  std::string err;

 private:
  bool read_some(int wait_ms);  // false when both outputs have ended

  pid_t pid_ = 0;
  io::Fd out_fd_;
  io::Fd err_fd_;
};

// Runs the program to its end. Returns its exit status and output.
struct Finished {
  int status;
  std::string out;
  std::string err;
};
[[nodiscard]] Finished run_program(const std::vector<std::string>& arguments);

}  // namespace chainring
