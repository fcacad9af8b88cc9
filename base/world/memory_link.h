// A connection whose two ends are in one process [inside-is-a-link]. Each end behaves as base/world/transport.h says.
// It never breaks by itself, and it knows no half-closed state.
//
// Thread-safety: none; both ends belong to one event loop. Units: bytes.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "base/world/transport.h"

namespace chainring {

class MemoryLink {
 public:
  // An end receives about so much before each of its turns, so that it can stop reading in time.
  static constexpr size_t kReceivedBytesMax = size_t{256} << 10;

  class End {
   public:
    End(ConnId id, End& other, NetEvent::Kind first_event) : id_(id), other_(other), first_event_(first_event) {}

    [[nodiscard]] bool is_open() const { return is_open_; }
    [[nodiscard]] std::string_view input() const { return {input_.data() + consumed_, input_.size() - consumed_}; }
    void consume(size_t bytes);
    [[nodiscard]] std::string& output() { return output_; }
    void write(std::string_view bytes);
    [[nodiscard]] size_t unsent() const { return sealed_bytes_ + output_.size(); }
    [[nodiscard]] uint64_t backlog_sent() const { return backlog_sent_; }
    void set_reading(bool reading);
    void close();
    void close_after_flush() { is_open_ = false; }

    // Whether receive() would add an event.
    [[nodiscard]] bool has_events() const {
      return is_open_ &&
             (is_new_ || is_drained_ || !other_.is_open_ || (is_reading_ && (has_resumed_ || other_.unsent() != 0)));
    }
    // Takes output of the other end, and appends the events of this one. REQUIRES: it is called between turns.
    void receive(std::vector<NetEvent>& events);

   private:
    void send_to(std::string& input);

    const ConnId id_;
    End& other_;
    const NetEvent::Kind first_event_;
    bool is_open_ = true;
    bool is_new_ = true;
    bool is_reading_ = true;
    bool has_resumed_ = false;  // reading was switched on again while input waited
    bool has_backlog_ = false;  // the other end has left output behind
    bool awaits_drained_ = false;
    bool is_drained_ = false;
    std::string input_;
    size_t consumed_ = 0;
    std::string output_;
    size_t sealed_bytes_ = 0;
    std::deque<SharedBytes> sealed_;  // it comes before output_
    uint64_t backlog_sent_ = 0;
  };

  // Both ends have this id.
  explicit MemoryLink(ConnId link_id)
      : id(link_id),
        dialled(id, accepted, NetEvent::Kind::connected),
        accepted(id, dialled, NetEvent::Kind::accepted) {}
  MemoryLink(const MemoryLink&) = delete;
  MemoryLink& operator=(const MemoryLink&) = delete;

  const ConnId id;
  End dialled;
  End accepted;
};

}  // namespace chainring
