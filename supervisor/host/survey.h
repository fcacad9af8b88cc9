// Asks other processes without blocking the host. Each question has a thread, so that a silent host delays no report
// of a node's exit.
//
// Thread-safety: none; one owner. The destructor waits for the threads, each of whose round trips has a time limit.
#pragma once

#include <algorithm>
#include <future>
#include <optional>
#include <utility>
#include <vector>

#include "client/redis_endpoint.h"
#include "supervisor/host/admission.h"

namespace chainring::supervisor {

// Runs a peer::CallListener at the ports of the host's coordinator and node, and blocks for up to `duration`. Returns
// claim_of() its caller, or an empty text.
[[nodiscard]] Result<std::string> listen_for_claim(const Settings& host, const HostList& list, uint16_t node_port,
                                                   Micros duration, Log& log);

// The question of a new host. It blocks.
[[nodiscard]] HostAnswer ask_host(const client::RedisEndpoint& router, int coordinator_port);

template <class Answer>
class Survey {
 public:
  // If the system has no thread to spare, the question is deferred to take().
  void ask(auto question) {
    answers_.push_back(std::async(std::launch::async | std::launch::deferred, std::move(question)));
  }

  [[nodiscard]] bool is_running() const { return !answers_.empty(); }

  // Returns the answers once, when all are there. Does not block.
  [[nodiscard]] std::optional<std::vector<Answer>> take() {
    const auto is_awaited = [](const std::future<Answer>& answer) {
      return answer.wait_for(std::chrono::seconds(0)) == std::future_status::timeout;
    };
    if (answers_.empty() || std::ranges::any_of(answers_, is_awaited)) return std::nullopt;
    return await();
  }

  // Blocks until all answers are there. They are in the order of the questions.
  [[nodiscard]] std::vector<Answer> await() {
    std::vector<Answer> answers;
    answers.reserve(answers_.size());
    for (std::future<Answer>& answer : std::exchange(answers_, {})) answers.push_back(answer.get());
    return answers;
  }

 private:
  std::vector<std::future<Answer>> answers_;
};

}  // namespace chainring::supervisor
