// Divides one Transport between a node and the router in its process [inside-is-a-link].
//
// Each role gets a *side*, which shows it only its own ports and connections, and has its own cluster version. When the
// router dials the node, the connection is a MemoryLink.
//
// Thread-safety: none; it belongs to one event loop. Ownership: the divided Transport is not owned and outlives it.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <list>
#include <span>
#include <vector>

#include "base/world/memory_link.h"

namespace chainring {

class DividedTransport {
 public:
  // Links in memory have ids from this one on. REQUIRES: the ids of the divided Transport are lower.
  static constexpr ConnId kFirstMemoryLink = ConnId{1} << 63;

  class Side final : public Transport {
   public:
    Side(DividedTransport& both, MemoryLink::End MemoryLink::* end);

    // Gives this side a port that was opened at the divided Transport itself. REQUIRES: listen() was called before.
    void add_port(uint16_t port) { ports_.push_back(port); }
    [[nodiscard]] bool has_events() const;
    // The events since the last call. Those of the links in memory come first. Lifetime: until the next call.
    [[nodiscard]] std::span<const NetEvent> take_events();
    // Closes the ports and connections of a role that has finished, as its exit would.
    void close_all();

    [[nodiscard]] Result<uint16_t> listen(const Address& address) override;
    void stop_listening() override;
    void stop_listening_at(uint16_t port) override;
    ConnId connect(const Address& address) override;
    [[nodiscard]] std::string_view input(ConnId conn) const override;
    void consume(ConnId conn, size_t bytes) override;
    [[nodiscard]] std::string* output(ConnId conn) override;
    void write(ConnId conn, std::string_view bytes) override;
    void write_common(ConnId conn, const SharedBytes& bytes) override;
    [[nodiscard]] size_t output_memory(ConnId conn) const override;
    [[nodiscard]] size_t unsent(ConnId conn) const override;
    [[nodiscard]] uint64_t backlog_sent(ConnId conn) const override;
    [[nodiscard]] uint16_t accepted_at(ConnId conn) const override;
    void set_reading(ConnId conn, bool reading) override;
    void close(ConnId conn) override;
    void close_after_flush(ConnId conn) override;
    [[nodiscard]] std::string peer_name(ConnId conn) const override;
    [[nodiscard]] TlsState tls_state() const override { return whole_.tls_state(); }
    // The rest means nothing for a link in memory.
    void seal_output(ConnId conn) override;
    void delay_output(ConnId conn, size_t bytes) override;
    void end_delay(ConnId conn) override;
    [[nodiscard]] UnreadInput unread_input(ConnId conn) const override;
    [[nodiscard]] ConnOrigin origin(ConnId conn) const override;
    [[nodiscard]] bool is_surplus(ConnId conn) const override;
    void mark_peer_link(ConnId conn) override;
    void probe_after(ConnId conn, int seconds) override;
    void allow_half_close(ConnId conn, bool allowed) override;

   private:
    friend class DividedTransport;

    [[nodiscard]] static bool is_socket(ConnId conn) { return conn < kFirstMemoryLink; }
    [[nodiscard]] MemoryLink::End* find(ConnId conn) const;  // nullptr for a dead id
    [[nodiscard]] bool has_port(uint16_t port) const;

    DividedTransport& both_;
    Transport& whole_;
    MemoryLink::End MemoryLink::* const end_;
    std::vector<uint16_t> ports_;  // that are open
    std::vector<NetEvent> socket_events_;
    std::vector<NetEvent> turn_events_;
  };

  // `node_address` is the address that the node announces. Its port 0 stands for the first port that the node opens.
  DividedTransport(Transport& whole, Address node_address) : whole_(whole), node_address_(std::move(node_address)) {}
  DividedTransport(const DividedTransport&) = delete;
  DividedTransport& operator=(const DividedTransport&) = delete;

  [[nodiscard]] Side& node() { return node_; }
  [[nodiscard]] Side& router() { return router_; }
  [[nodiscard]] bool has_events() const { return node_.has_events() || router_.has_events(); }
  // Hands each event of the divided Transport to its side. REQUIRES: it is called between the turns of the roles.
  void distribute(std::span<const NetEvent> events);

 private:
  void accept(ConnId conn);

  Transport& whole_;
  Address node_address_;
  Side node_{*this, &MemoryLink::accepted};
  Side router_{*this, &MemoryLink::dialled};
  boost::unordered_flat_map<ConnId, Side*> owners_;  // of sockets
  std::list<MemoryLink> links_;                      // one, and one for each link that the node relays
  ConnId next_link_ = kFirstMemoryLink;
};

}  // namespace chainring
