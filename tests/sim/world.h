// The simulated world: virtual time, a network of byte streams that stall and break, and processes that are started,
// paused, killed and restarted, all from one seed, in one thread. It gives the production code a clock, a network and
// random numbers, and nothing else.
//
// Streams behave like TCP: bytes arrive in order, late or never. A stream that loses a message breaks, and all later
// messages are lost. The two ends learn about this at different times. Duplicates arise as in real networks: a message
// on an old stream arrives after the sender has repeated it on a new one.
//
// A turn takes no time unless the host is slowed or stalled. Then the time that the turn has read is old when its
// output leaves.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <queue>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "base/world/process.h"
#include "base/world/transport.h"
#include "tests/sim/faults/fault.h"
#include "tests/sim/faults/fault_record.h"

namespace chainring::sim {

inline constexpr size_t kPacketBytesMax = 1400;  // on a path that drops large packets

// Calls `visit(from, to)` for both directions between each of `some` and each of `others` that is not in `some`.
void for_each_path(const std::vector<HostId>& some, const std::vector<HostId>& others, const auto& visit) {
  for (const HostId other : others) {
    if (std::ranges::count(some, other) != 0) continue;
    for (const HostId one : some) {
      visit(one, other);
      visit(other, one);
    }
  }
}

struct NetworkFaults {
  Micros delay_least = 50;
  Micros delay_most = 1500;
  int64_t bytes_per_us = 1250;   // of each stream, after the bytes that the system takes at once
  uint32_t breaks_per_100k = 0;  // of 100,000 messages, how many break their stream
  uint32_t late_per_100k = 0;    // of 100,000 messages, how many arrive late, after the sender has lost the stream
  bool stalls_last = false;      // after a cut, streams stall for as long again, because TCP's retries back off
};

class World;

// A process's view of the network.
class SimTransport final : public Transport {
 public:
  SimTransport(World& world, HostId host, uint64_t life) : world_(world), host_(host), life_(life) {}
  Result<uint16_t> listen(const Address& address) override;
  void stop_listening() override;
  void stop_listening_at(uint16_t port) override;
  uint16_t accepted_at(ConnId conn) const override;
  ConnId connect(const Address& address) override;
  std::string_view input(ConnId conn) const override;
  void consume(ConnId conn, size_t bytes) override;
  std::string* output(ConnId conn) override;
  size_t unsent(ConnId conn) const override;
  uint64_t backlog_sent(ConnId conn) const override;
  void set_reading(ConnId conn, bool reading) override;
  void allow_half_close(ConnId, bool) override {}  // processes of this world close both directions at once
  void close(ConnId conn) override;
  void close_after_flush(ConnId conn) override;
  std::string peer_name(ConnId conn) const override;

 private:
  World& world_;
  HostId host_;
  uint64_t life_;
};

class QuietLog final : public Log {
 public:
  explicit QuietLog(World& world, std::string name) : world_(world), name_(std::move(name)) {}
  void write(LogLevel level, std::string_view text) override;

 private:
  World& world_;
  std::string name_;
};

class World {
 public:
  // Creates the process for a host's next life.
  using Factory = std::function<std::unique_ptr<Process>(Transport&, Random&, Log&)>;

  World(uint64_t seed, bool verbose);
  ~World();

  // A host runs one process at a time. `clock_ppm` is the drift of its monotonic clock against true time.
  HostId add_host(std::string name, uint16_t port, Factory factory, int32_t clock_ppm);
  // For a second role in the host's process. A process that asks for any other port gets the first one.
  void add_port(HostId host, uint16_t port) { hosts_[host].other_ports.push_back(port); }
  void install(HostId host, const Release& release) { hosts_[host].release = release; }  // for its next start
  void start(HostId host);
  void kill(HostId host);                   // like kill -9: sent bytes are still delivered, then the streams end
  void request_stop(HostId host);           // like SIGTERM
  void wake(HostId host);                   // gives it a turn soon
  void pause(HostId host, Micros length);   // like SIGSTOP and SIGCONT
  void stall(HostId host, Micros length);   // the next turn takes this long
  void slow(HostId host, uint32_t factor);  // each turn takes this many times as long; 1: no time at all
  void set_drift(HostId host, int32_t clock_ppm);
  void set_wall(HostId host, Millis ahead);    // relative to true time
  void cut(HostId from, HostId to, bool cut);  // one direction; streams stall, and new ones are not established
  // Acts like a wrong MTU in one direction. A stream stalls at the first turn that writes more than kPacketBytesMax
  // to it. Other streams continue, and new ones are established.
  void drop_large_packets(HostId from, HostId to, bool drops);
  void delay_path(HostId from, HostId to, Micros delay);  // one direction
  void heal_all();                                        // ends these three faults on all paths
  // Each direction of a stream then holds about `bytes` that the receiver has not read, and the rest waits at the
  // sender. With 0, as at first, it holds any amount. REQUIRES: no stream exists yet.
  void limit_sockets(size_t bytes) { socket_bytes_ = bytes; }
  // The host then learns of the orderly end of a stream only when it has read all bytes. Others lose the unread ones.
  void let_read_to_end(HostId host) { hosts_[host].reads_to_end = true; }
  struct Buffered {
    size_t input = 0;   // bytes that the process has read and not consumed
    size_t output = 0;  // bytes for which its limited sockets have no room yet
  };
  [[nodiscard]] Buffered buffered(HostId host) const;
  // Whether no host is paused or stalled, and both ends of every ended stream know of its end.
  [[nodiscard]] bool at_rest() const;

  // A log for a second role of a process. Lifetime: that of the world.
  [[nodiscard]] Log& log_of(const std::string& role) { return role_logs_.try_emplace(role, *this, role).first->second; }

  [[nodiscard]] bool running(HostId host) const { return hosts_[host].process != nullptr; }
  [[nodiscard]] Process* process(HostId host) const { return hosts_[host].process.get(); }
  [[nodiscard]] const std::string& name(HostId host) const { return hosts_[host].name; }
  [[nodiscard]] uint16_t port(HostId host) const { return hosts_[host].port; }
  // REQUIRES: running(host).
  [[nodiscard]] const ClusterVersion& version(HostId host) const { return hosts_[host].transport->version(); }
  [[nodiscard]] Now local_now(HostId host) const;

  // Runs the next action. Returns false when none is left. `after_turn` is called after each turn of a process.
  bool step();
  [[nodiscard]] Micros next_at() const { return actions_.empty() ? kNever : actions_.top().time; }
  void run_until(Micros time);
  void at(Micros time, std::function<void()> action);

  [[nodiscard]] Micros now() const { return now_; }
  [[nodiscard]] Random& random() { return random_; }
  [[nodiscard]] Micros between(Millis least, Millis most);  // a random duration; REQUIRES: least < most
  NetworkFaults& faults() { return faults_; }
  FaultCounts& counts() { return counts_; }
  [[nodiscard]] const FaultRecord& record() const { return record_; }
  // The world records its own faults. These two are for the others, such as those of disks.
  void note_harm(Harm harm, HostId host, bool lasts) { record_.set(harm, host, host, lasts, now_); }
  void note_harm_for(Harm harm, HostId host, Micros length) { record_.add({harm, host, host, now_, now_ + length}); }
  std::function<void(HostId)> after_turn;
  // Called just before and just after the process's own code runs in a turn.
  std::function<void(HostId)> code_begins, code_ended;
  // The time that its last turn took in addition, for disks and slow commands; may be empty.
  std::function<Micros(HostId)> turn_cost;
  // How much later than usual a message of so many bytes arrives; may be empty.
  std::function<Micros(HostId from, HostId to, size_t bytes)> extra_delay;
  std::function<void(HostId)> on_end;  // called when a process ended by itself
  std::function<void(HostId)> after_start, before_kill;
  std::function<void(std::string_view who, std::string_view what)> on_log;  // may be empty
  std::function<void(HostId, HostId other)> on_close;  // when a process closes an established stream; may be empty
  // Called with all that a turn has written to one stream; may be empty.
  std::function<void(HostId from, HostId to, std::string_view bytes)> on_send;
  // Whether the process dies while it sends what its turn has written, by stream. Then some of it does not leave; the
  // caller kills the host. May be empty.
  std::function<bool(HostId, const std::vector<std::string_view>&)> dies_sending;

  void say(std::string_view who, std::string_view what) const;

 private:
  friend class SimTransport;

  struct End {
    HostId host = 0;
    uint64_t life = 0;  // the host's life that this end belongs to; ends of earlier lives are dead
    uint16_t accepted_at = 0;
    bool open = false;
    bool reading = true;
    bool flushing = false;             // after close_after_flush(): closes when the turn's output has left
    std::string in;                    // received bytes
    size_t taken = 0;                  // how much of `in` is consumed
    std::string out;                   // output of the current turn
    std::string unread;                // bytes that arrived while reading was off
    uint64_t late = 0;                 // bytes that did not fit into the system's buffer when they were written
    Micros late_until = 0;             // when the system has taken them
    Micros last_arrival = 0;           // of the last message to this end; later ones arrive later
    std::vector<std::string> stalled;  // messages to this end that a fault of the path holds back
    bool end_stalled = false;
    // With limited sockets, all input passes `unread`, and all output passes `backlog`.
    std::list<std::string> backlog;
    size_t backlog_bytes = 0;
    size_t in_sockets = 0;  // bytes that have left the backlog, and that the other end has not read
    Micros link_free_at = 0;
    bool awaits_drained = false;
  };
  struct Stream {
    End ends[2];  // [0] dialled
    bool broken = false;
  };
  struct Host {
    std::string name;
    uint16_t port = 0;
    std::vector<uint16_t> other_ports;
    Factory factory;
    Release release;
    int32_t clock_ppm = 0;
    Micros clock_set_at = 0;  // true time when the clock was last set, and the clock's value then
    Micros clock_then = 0;
    Millis wall_ahead = 0;
    uint32_t slowed = 1;
    bool reads_to_end = false;
    Micros stall = 0;  // duration of the next turn
    uint64_t life = 0;
    std::set<uint16_t> listening;
    Micros paused_until = 0;
    Micros wake_scheduled = kNever;
    Micros turn_scheduled = kNever;
    std::vector<NetEvent> events;
    std::vector<uint64_t> written;  // streams that the turn has written to or closed
    std::unique_ptr<SimTransport> transport;
    std::unique_ptr<Random> random;
    std::unique_ptr<QuietLog> log;
    std::unique_ptr<Process> process;

    [[nodiscard]] bool has_port(uint16_t one) const { return one == port || std::ranges::count(other_ports, one) != 0; }
  };
  struct Path {
    bool is_cut = false;
    bool drops_large = false;
    Micros delay = 0;
  };
  struct Action {
    Micros time;
    uint64_t order;
    std::function<void()> run;
    bool operator>(const Action& other) const { return time != other.time ? time > other.time : order > other.order; }
  };

  static ConnId conn_of(uint64_t stream, int side) { return stream * 2 + static_cast<uint64_t>(side); }
  End* end_of(ConnId conn, HostId host, uint64_t life);
  void deliver(uint64_t stream, int side, std::string bytes);
  void deliver_end(uint64_t stream, int side);
  void send(uint64_t stream, int from_side, Micros leaves);
  void send_segment(uint64_t stream, int from_side, std::string bytes, Micros leaves);
  // The time when the last of `bytes` more bytes has left. Long messages, and those after them, wait for the link's
  // bandwidth.
  [[nodiscard]] Micros pass_link(uint64_t stream, int from_side, size_t bytes, Micros leaves);
  [[nodiscard]] size_t waiting(const End& end) const;  // bytes that wait for the link
  void queue_output(uint64_t stream, int from_side, std::string_view bytes, Micros leaves);
  size_t fill_socket(uint64_t stream, int from_side, size_t socket_bytes);  // returns how many bytes it took
  void read_socket(ConnId conn);
  void break_stream(uint64_t stream);
  void deliver_late(uint64_t stream, int from_side, std::string bytes);
  void dial(uint64_t stream, HostId from, uint64_t life, uint16_t port);
  void event(HostId host, NetEvent event);
  void schedule_turn(HostId host, Micros time);
  void schedule_wake(HostId host);
  void turn(HostId host);
  void send_written(HostId host, Micros leaves);
  void lose_some(HostId host, const std::vector<uint64_t>& written);
  [[nodiscard]] Micros cost_of_turn(HostId host);
  void sweep();                                            // removes streams that both ends have closed
  [[nodiscard]] std::vector<uint64_t> stream_ids() const;  // ascending
  [[nodiscard]] Micros delay();
  [[nodiscard]] HostId host_at(uint16_t port) const;
  [[nodiscard]] Path path(HostId from, HostId to) const;
  [[nodiscard]] bool is_cut(HostId from, HostId to) const { return path(from, to).is_cut; }
  [[nodiscard]] Micros lateness(HostId from, HostId to, size_t bytes) const;  // in addition to delay()
  void resume_streams(HostId from, HostId to);

  SeededRandom random_;
  bool verbose_;
  Micros now_ = 0;
  uint64_t order_ = 0;
  uint64_t next_stream_ = 1;
  size_t socket_bytes_ = 0;
  NetworkFaults faults_;
  FaultCounts counts_;
  FaultRecord record_;
  std::map<std::string, QuietLog> role_logs_;
  std::vector<Host> hosts_;
  std::unordered_map<uint64_t, Stream> streams_;  // walked by stream_ids(), so that a seed always plays the same
  size_t swept_size_ = 0;                         // of streams_, after the last sweep
  std::map<std::pair<HostId, HostId>, Path> paths_;
  std::priority_queue<Action, std::vector<Action>, std::greater<>> actions_;
};

}  // namespace chainring::sim
