// Cuts some commands into *pieces*, which are requests for one slot each, and joins the replies to these. A command
// with keys in one slot is one piece. MGET, EXISTS, DEL and UNLINK are otherwise cut into a piece for each key.
//
// Pure. Thread-safety: none. Ownership: it copies the arguments. Limits: the requests have less than 4 GiB.
#pragma once

#include <boost/container/small_vector.hpp>
#include <span>
#include <string>
#include <string_view>

#include "protocol/command/command.h"
#include "session/client/place.h"

namespace chainring::session {

class DividedCommands {
 public:
  struct Piece {
    Place place = 0;
    uint32_t begin = 0, size = 0;  // of its request
  };

  // `places` are those of the command's keys, in their order. Returns false if the command cannot be cut.
  // REQUIRES: there is a key.
  [[nodiscard]] bool add(const protocol::CommandSpec& command, std::span<const std::string_view> args,
                         std::span<const Place> places);

  [[nodiscard]] std::span<const Piece> pieces() const { return {pieces_.data(), pieces_.size()}; }
  [[nodiscard]] std::string_view request_of(const Piece& piece) const {
    return std::string_view(requests_).substr(piece.begin, piece.size);
  }
  [[nodiscard]] size_t bytes() const { return requests_.size(); }

  // The reply to EXEC, or with `is_single` to the only command. If a piece has an error, its command gets that.
  // REQUIRES: there is a reply for each piece.
  [[nodiscard]] std::string joined(std::span<const std::string_view> replies, bool is_single) const;

 private:
  static constexpr size_t kUsualPieces = 20;
  struct Command {
    protocol::Routing routing;
    uint32_t pieces;
  };

  void add_piece(Place place, std::span<const std::string_view> args);

  std::string requests_;
  boost::container::small_vector<Piece, kUsualPieces> pieces_;
  boost::container::small_vector<Command, kUsualPieces> commands_;
};

}  // namespace chainring::session
