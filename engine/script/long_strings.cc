#include "engine/script/long_strings.h"

#include <xxhash.h>

#include <climits>
#include <cstring>

#include "base/check.h"
#include "engine/script/interpreter.h"

// Lua's private functions have C linkage in a build from its sources, and C++ linkage in Debian's library.
#if __has_include(<lstring.h>)
#define CHAINRING_LUA_SYMBOL(plain, mangled) plain
#else
#define CHAINRING_LUA_SYMBOL(plain, mangled) mangled
#endif
#define CHAINRING_LUA_INTERN CHAINRING_LUA_SYMBOL("luaS_newlstr", "_Z12luaS_newlstrP9lua_StatePKcm")

namespace chainring::engine {

void* intern_string(lua_State* lua, const char* bytes, size_t size) asm("__wrap_" CHAINRING_LUA_INTERN);
void* intern_in_lua(lua_State* lua, const char* bytes, size_t size) asm("__real_" CHAINRING_LUA_INTERN);
void resize_string_table(lua_State* lua,
                         int buckets) asm(CHAINRING_LUA_SYMBOL("luaS_resize", "_Z11luaS_resizeP9lua_Statei"));
// Counts the block for the collector, and raises Lua's error when there is no memory.
void* reallocate_in_lua(lua_State* lua, void* block, size_t old_size,
                        size_t new_size) asm(CHAINRING_LUA_SYMBOL("luaM_realloc_", "_Z13luaM_realloc_P9lua_StatePvmm"));

namespace {

// Lua's installed headers do not declare these three structures. Its version 5.1 no longer changes.
static_assert(LUA_VERSION_NUM == 501);

struct InternedString {  // TString; the bytes and a zero follow
  InternedString* next;
  uint8_t type;
  uint8_t colour;
  uint8_t keyword;
  uint32_t hash;  // tables use it too
  size_t size;

  [[nodiscard]] char* bytes() { return reinterpret_cast<char*>(this + 1); }
};

struct LuaHeap {  // the beginning of global_State
  InternedString** buckets;
  uint32_t strings;
  int bucket_count;  // a power of two
  lua_Alloc allocate;
  Interpreter* interpreter;
  uint8_t white;

  [[nodiscard]] InternedString*& bucket(uint32_t hash) const {
    return buckets[hash & static_cast<uint32_t>(bucket_count - 1)];
  }
};

struct LuaThread {  // the beginning of lua_State
  void* next;
  uint8_t type;
  void* top;
  void* base;
  LuaHeap* heap;
};

// The collector has two whites. New objects get the current one, and the sweep frees those that have the other one.
constexpr uint8_t kBothWhites = 3;
// Lua hashes all bytes of a shorter string.
constexpr size_t kSampledBytesMin = 32;
// The allocator has counted these bytes already. This little more only lets the script yield every few megabytes.
constexpr size_t kWorkPerStringPiece = kBytesPerPace / Interpreter::kBytesPerWork / 16;

LuaHeap& heap_of(lua_State* lua) { return *reinterpret_cast<LuaThread*>(lua)->heap; }

// The script may yield between two pieces, as it may in the allocator. No collector runs meanwhile.
void for_each_string_piece(Interpreter& interpreter, size_t size, const auto& visit) {
  size_t at = 0;
  for (; size - at > kBytesPerPace; at += kBytesPerPace) {
    visit(at, kBytesPerPace);
    interpreter.goes_on(kWorkPerStringPiece);
  }
  visit(at, size - at);
}

uint32_t hash_all_bytes(Interpreter& interpreter, std::string_view text) {
  uint64_t hash = 0;
  for_each_string_piece(interpreter, text.size(),
                        [&](size_t at, size_t size) { hash = XXH3_64bits_withSeed(&text[at], size, hash); });
  return static_cast<uint32_t>(hash);
}

// Each failed comparison counts as work, so the script also yields among strings that were made to collide.
InternedString* find_interned(const LuaHeap& heap, std::string_view text, uint32_t hash) {
  for (InternedString* known = heap.bucket(hash); known != nullptr; known = known->next) {
    const bool may_be_equal = known->hash == hash && known->size == text.size();
    if (may_be_equal && std::string_view(known->bytes(), known->size) == text) return known;
    heap.interpreter->goes_on(1 + (may_be_equal ? text.size() / Interpreter::kBytesPerWork : 0));
  }
  return nullptr;
}

[[gnu::noinline]] InternedString* intern_long_string(lua_State* lua, std::string_view text) {
  LuaHeap& heap = heap_of(lua);
  const uint32_t hash = hash_all_bytes(*heap.interpreter, text);
  if (InternedString* const known = find_interned(heap, text, hash)) {
    const bool awaits_sweep = (known->colour & ~heap.white & kBothWhites) != 0;
    if (awaits_sweep) known->colour ^= kBothWhites;
    return known;
  }
  void* const block = reallocate_in_lua(lua, nullptr, 0, sizeof(InternedString) + text.size() + 1);
  const auto colour = static_cast<uint8_t>(heap.white & kBothWhites);
  auto* const made = new (block) InternedString{heap.bucket(hash), LUA_TSTRING, colour, 0, hash, text.size()};
  for_each_string_piece(*heap.interpreter, text.size(),
                        [&](size_t at, size_t size) { std::memcpy(made->bytes() + at, &text[at], size); });
  made->bytes()[text.size()] = '\0';
  heap.bucket(hash) = made;
  ++heap.strings;
  if (heap.strings > static_cast<uint32_t>(heap.bucket_count) && heap.bucket_count < INT_MAX / 2)
    resize_string_table(lua, 2 * heap.bucket_count);
  return made;
}

}  // namespace

[[gnu::used]] void* intern_string(lua_State* lua, const char* bytes, size_t size) {
  return size < kSampledBytesMin ? intern_in_lua(lua, bytes, size) : intern_long_string(lua, {bytes, size});
}

void check_string_table(lua_State* lua) {
  const LuaHeap& heap = heap_of(lua);
  ASSERT(heap.interpreter == &Interpreter::of(lua), "Lua's state has the layout of version 5.1");
  constexpr std::string_view kShort = "a string that Lua makes";
  auto* const own = static_cast<InternedString*>(intern_in_lua(lua, kShort.data(), kShort.size()));
  ASSERT(find_interned(heap, kShort, own->hash) == own && own->colour == (heap.white & kBothWhites),
         "Lua's strings have the layout of version 5.1");
  constexpr std::string_view kLong = "a string of which Lua would hash only a sample";
  lua_pushlstring(lua, kLong.data(), kLong.size());
  ASSERT(lua_tostring(lua, -1) == intern_long_string(lua, kLong)->bytes(), "the linker has wrapped luaS_newlstr");
  lua_pop(lua, 1);
}

}  // namespace chainring::engine
