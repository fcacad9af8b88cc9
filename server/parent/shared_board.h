// A WorkerBoard in memory that the parent creates and all its workers map.
//
// Each place has two buffers, and a version that says which of them is valid. A worker writes the other buffer and then
// raises the version. So a worker that is killed or frozen while it writes leaves its last post intact.
//
// Thread-safety: none within a process. One process at a time posts at a place.
#pragma once

#include <memory>

#include "base/result.h"
#include "io/fd.h"
#include "session/diagnostics/worker_board.h"

namespace chainring::server {

class SharedBoard final : public session::WorkerBoard {
 public:
  // Returns the memory of an empty board. Only the pages that are written to take room.
  [[nodiscard]] static Result<io::Fd> create(uint32_t places);
  // REQUIRES: `memory` is from create(facts.places). It may be closed afterwards.
  [[nodiscard]] static Result<std::unique_ptr<SharedBoard>> map(const io::Fd& memory, Facts facts);
  SharedBoard(const SharedBoard&) = delete;
  SharedBoard& operator=(const SharedBoard&) = delete;
  ~SharedBoard() override;

  [[nodiscard]] const Facts& facts() const override { return facts_; }
  void post(std::string_view bytes) override;
  [[nodiscard]] std::string read(uint32_t place) const override;

 private:
  struct Buffers;
  SharedBoard(Buffers* places, Facts facts) : places_(places), facts_(std::move(facts)) {}

  Buffers* const places_;
  const Facts facts_;
};

}  // namespace chainring::server
