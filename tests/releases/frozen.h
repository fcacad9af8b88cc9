// Compares what this program writes in each wire version that it speaks with the files in tests/releases/wire-N.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <string>

#include "base/release.h"
#include "base/text.h"
#include "tests/support/source_path.h"

#include <catch2/catch.hpp>

namespace chainring::testing {

// CHAINRING_REWRITE=1 writes the file of the newest version. list_test.py fails if that changes a listed release.
inline void check_frozen(std::string_view name, const std::function<std::string(WireVersion)>& text_in) {
  for (WireVersion version = oldest_spoken(kWireVersion); version <= kWireVersion; ++version) {
    const std::filesystem::path path = source_path(concat("tests/releases/wire-", version, '/', name));
    const std::string text = text_in(version);
    if (version == kWireVersion && std::getenv("CHAINRING_REWRITE") != nullptr) {
      std::filesystem::create_directories(path.parent_path());
      std::ofstream(path) << text;
    }
    INFO(path << " differs; see \"Changing what processes exchange or store\" in CONTRIBUTING.md");
    std::ifstream file(path);
    CHECK(text == std::string(std::istreambuf_iterator<char>(file), {}));
  }
}

}  // namespace chainring::testing
