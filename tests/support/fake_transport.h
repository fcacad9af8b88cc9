// A Transport in memory for one process under test. The test plays the peers and the system: it makes peers connect,
// bytes arrive, output leave and connections break. The process gets the same events as from io.
//
// It enforces Transport's contract. Closed connections have no input and no output. Nothing is read while reading is
// off. Consuming input moves the rest, so that AddressSanitizer finds stale views.
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/world/transport.h"

namespace chainring::test {

class FakeTransport final : public Transport {
 public:
  enum class State { dialling, open, flushing, closed };

  // ---- the test's side

  // A client connects to the listener. Queues `accepted`. accepted_at() returns `port`.
  ConnId accept(std::string peer = {}, uint16_t port = 0);
  // The outcome of the process's connect(): queues `connected`, or `closed`.
  void establish(ConnId conn);
  void refuse(ConnId conn) { disconnect(conn); }
  // Bytes arrive from the other end. Queues `input`, at the latest when reading is switched on.
  void receive(ConnId conn, std::string_view bytes);
  // The system takes up to `bytes_max` of the output. Queues `drained` where io would. A connection in state `flushing`
  // closes when all its output is taken.
  std::string take_output(ConnId conn, size_t bytes_max = SIZE_MAX);
  // The other end disconnects: queues `closed`, and drops the output. The id is closed from now on.
  void disconnect(ConnId conn);

  // The other end closes its sending side: queues `ended` after all input, or `closed` when that is not allowed.
  void end_input(ConnId conn);

  bool is_full = false;                   // whoever connects is surplus
  std::function<void(ConnId)> on_output;  // called before the process writes; may be empty

  // The events since the last call, for the process's next turn.
  [[nodiscard]] std::vector<NetEvent> take_events();

  [[nodiscard]] State state(ConnId conn) const;
  [[nodiscard]] bool reading(ConnId conn) const;
  // What probe_after() has set; 0 if it was not called.
  [[nodiscard]] int probe_seconds(ConnId conn) const { return known(conn).probe_seconds; }
  // Whether delay_output() was called after end_delay(). The test can take the output all the same.
  [[nodiscard]] bool is_delayed(ConnId conn) const { return delayed_.contains(conn); }
  // Bytes that wait in the system because reading is off.
  [[nodiscard]] size_t unread(ConnId conn) const;
  // Every connect(), in order.
  struct Dial {
    ConnId conn;
    Address address;
  };
  [[nodiscard]] const std::vector<Dial>& dials() const { return dials_; }
  [[nodiscard]] const std::vector<Address>& listeners() const { return listeners_; }

  // ---- the process's side

  [[nodiscard]] Result<uint16_t> listen(const Address& address) override;
  [[nodiscard]] ConnOrigin origin(ConnId /*conn*/) const override { return origin_of_all; }
  void stop_listening() override { listeners_.clear(); }
  void stop_listening_at(uint16_t port) override {
    std::erase_if(listeners_, [port](const Address& one) { return one.port == port; });
  }
  ConnId connect(const Address& address) override;
  [[nodiscard]] std::string_view input(ConnId conn) const override;
  void consume(ConnId conn, size_t bytes) override;
  [[nodiscard]] std::string* output(ConnId conn) override;
  void write(ConnId conn, std::string_view bytes) override;
  void write_common(ConnId conn, const SharedBytes& bytes) override;
  [[nodiscard]] size_t output_memory(ConnId conn) const override;
  void delay_output(ConnId conn, size_t /*bytes*/) override { delayed_.insert(conn); }
  void end_delay(ConnId conn) override { delayed_.erase(conn); }
  [[nodiscard]] size_t unsent(ConnId conn) const override;
  [[nodiscard]] uint64_t backlog_sent(ConnId conn) const override;
  [[nodiscard]] uint16_t accepted_at(ConnId conn) const override { return known(conn).accepted_at; }
  [[nodiscard]] bool is_surplus(ConnId /*conn*/) const override { return is_full; }
  void set_reading(ConnId conn, bool reading) override;
  void probe_after(ConnId conn, int seconds) override;
  void allow_half_close(ConnId conn, bool allowed) override;
  void close(ConnId conn) override;
  void close_after_flush(ConnId conn) override;
  [[nodiscard]] std::string peer_name(ConnId conn) const override;

  ConnOrigin origin_of_all;
  size_t offered_bytes = 0;  // that write() could have shared

 private:
  struct Connection {
    State state = State::open;
    std::string peer;
    std::string input;
    std::string in_system;  // bytes received while reading was off
    std::string output;
    uint64_t taken = 0;                                       // of all output
    std::map<uint64_t, std::shared_ptr<SharedBytes>> common;  // the unsent ones, by the position of their end
    size_t common_bytes = 0;                                  // their sum, if there are any
    bool reading = true;
    bool half_close_allowed = false;
    bool ended = false;  // the other end has closed its sending side
    bool awaits_drained = false;
    bool system_is_full = false;  // the system has taken only a part of the output
    uint64_t backlog_sent = 0;
    int probe_seconds = 0;
    uint16_t accepted_at = 0;
  };
  [[nodiscard]] const Connection* alive(ConnId conn) const;
  [[nodiscard]] Connection* alive(ConnId conn);
  [[nodiscard]] const Connection& known(ConnId conn) const;

  std::map<ConnId, Connection> connections_;
  std::set<ConnId> delayed_;
  std::vector<NetEvent> events_;
  std::vector<Dial> dials_;
  std::vector<Address> listeners_;
  ConnId last_conn_ = kNoConn;
};

}  // namespace chainring::test
