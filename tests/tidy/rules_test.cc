// Tests each rule on known-bad snippets and on similar good ones, so that a broken rule is not
// mistaken for a clean tree.

#include "tests/tidy/rules.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

namespace kvorum::tidy {
namespace {

SourceFile File(std::string path, std::string_view text) {
  return {std::move(path), std::string(text)};
}

// Returns the findings for `text` placed inside a coroutine.
Findings Coroutine(std::string_view text) {
  return CheckCoroutines(File("api/services/kv.cc", "Task F() {\n" + std::string(text) + "\n}\n"));
}

TEST(CodeView, BlanksCommentsAndLiteralsAndKeepsLines) {
  EXPECT_EQ(CodeView("a; // b\nc"), "a;     \nc");
  EXPECT_EQ(CodeView("a /* b\nc */ d"), "a     \n     d");
  EXPECT_EQ(CodeView(R"(f("x\"y", 'z');)"), R"(f("    ", ' ');)");
  EXPECT_EQ(CodeView("R\"x(a\n)\" )x\" b"), "R\"   \n     \" b");
  EXPECT_EQ(CodeView("1'000 + '\\''"), "1'000 + '  '");
  EXPECT_EQ(CommentView("a; // b\nc /* d */ \"//\""), "   // b\n  /* d */     ");
}

TEST(Layers, EachFolderIncludesOnlyLowerLayers) {
  EXPECT_EQ(CheckLayers(File("raft/log.cc", "#include \"wal/wal.h\"\n")).size(), 1u);
  EXPECT_EQ(CheckLayers(File("wal/wal.h", "#include \"mvcc/mvcc.h\"\n")).size(), 1u);
  EXPECT_EQ(CheckLayers(File("mvcc/store/store.cc", "#include \"server/server.h\"\n")).size(), 1u);
  EXPECT_EQ(CheckLayers(File("base/files/env.cc", "#include \"proto/rpc.pb.h\"\n")).size(), 1u);
  EXPECT_EQ(CheckLayers(File("server/server.cc", "#include \"api/api.h\"\n")).size(), 1u);
  EXPECT_EQ(CheckLayers(File("server/server.cc", "#include \"tests/testing/x.h\"\n")).size(), 1u);
  EXPECT_EQ(CheckLayers(File("server/server.cc", "\n #  include \"api/api.h\"\n"))[0].line, 2u);

  EXPECT_TRUE(CheckLayers(File("raft/log.cc", "#include \"base/status.h\"\n")).empty());
  EXPECT_TRUE(CheckLayers(File("api/services/kv.cc", "#include \"mvcc/mvcc.h\"\n")).empty());
  EXPECT_TRUE(CheckLayers(File("cmd/kvorum/main.cc", "#include \"api/api.h\"\n")).empty());
  EXPECT_TRUE(CheckLayers(File("tests/raft/log_test.cc", "#include \"wal/wal.h\"\n")).empty());
  EXPECT_TRUE(CheckLayers(File("raft/log.cc", "// #include \"wal/wal.h\"\n")).empty());
}

TEST(Layers, FeaturesAreAboveTheCoreAndBesideEachOther) {
  const auto count = [](std::string path, const std::string& include) {
    return CheckLayers(File(std::move(path), "#include \"" + include + "\"\n")).size();
  };
  EXPECT_EQ(count("server/calls/a.cc", "features/audit/audit_log.h"), 1u);
  EXPECT_EQ(count("api/rpc/a.cc", "cmd/kvorum/flags/flags.h"), 1u);
  EXPECT_EQ(count("net/http/a.cc", "server/config.h"), 1u);
  EXPECT_EQ(count("features/backup/upload/a.cc", "features/audit/audit_log.h"), 1u);
  EXPECT_EQ(count("features/audit/a.cc", "cmd/kvorum/features.h"), 1u);
  EXPECT_EQ(count("cmd/kvorumctl/a.cc", "server/server.h"), 1u);
  EXPECT_EQ(count("cmd/kvorumctl/a.cc", "cmd/kvorum/features.h"), 1u);

  EXPECT_EQ(count("features/backup/upload/a.cc", "features/backup/target.h"), 0u);
  EXPECT_EQ(count("features/audit/a.cc", "api/rpc/registry.h"), 0u);
  EXPECT_EQ(count("cmd/kvorum/a.cc", "features/audit/attach.h"), 0u);
}

TEST(Layers, TheCoreNamesNoFeature) {
  for (const char* text : {"// See --auto-join.", "bool auto_maintenance;", "CallAudit* a;",
                           "// The continuous backup."}) {
    EXPECT_EQ(CheckCoreNamesNoFeature(File("server/a.h", text)).size(), 1u) << text;
    EXPECT_EQ(CheckCoreNamesNoFeature(File("api/rpc/a.h", text)).size(), 1u) << text;
    EXPECT_TRUE(CheckCoreNamesNoFeature(File("cmd/kvorum/a.h", text)).empty()) << text;
  }
  EXPECT_TRUE(CheckCoreNamesNoFeature(File("server/a.h", "DiskUsage usage; t.join();")).empty());
}

TEST(Layers, SubfoldersIncludeOnlyLowerSubfolders) {
  const auto count = [](std::string path, const std::string& include) {
    return CheckSubfolderOrder(File(std::move(path), "#include \"" + include + "\"\n")).size();
  };
  EXPECT_EQ(count("api/transport/a.cc", "api/rpc/call.h"), 1u);
  EXPECT_EQ(count("api/http/a.cc", "api/http/gateway/gateway.h"), 1u);
  EXPECT_EQ(count("base/a.h", "base/log/log.h"), 1u);
  EXPECT_EQ(count("cmd/kvorumutl/database/a.cc", "cmd/kvorumutl/utl.h"), 1u);
  EXPECT_EQ(count("api/unlisted/a.cc", "base/status.h"), 1u);
  EXPECT_EQ(count("server/peer/a.h", "server/peer/codec/codec.h"), 1u);
  EXPECT_EQ(count("server/peer/codec/a.cc", "server/stages/stage.h"), 1u);
  EXPECT_EQ(count("server/lease/a.cc", "server/peer/codec/codec.h"), 1u);
  EXPECT_EQ(count("server/peer/unlisted/a.cc", "base/status.h"), 1u);

  EXPECT_EQ(count("server/peer/transport/a.cc", "server/peer/codec/codec.h"), 0u);
  EXPECT_EQ(count("server/stages/a.cc", "server/peer/codec/codec.h"), 0u);
  EXPECT_EQ(count("api/rpc/a.cc", "api/transport/routes.h"), 0u);
  EXPECT_EQ(count("api/rpc/a.cc", "api/rpc/call.h"), 0u);
  EXPECT_EQ(count("api/async/a.cc", "server/etcdserver/etcd_server.h"), 0u);
  EXPECT_EQ(count("tests/api/async/a_test.cc", "api/rpc/call.h"), 0u);
}

TEST(LibraryBoundaries, LargeLibrariesStayInTheirFolders) {
  const auto count = [](std::string path, std::string_view include) {
    return CheckLibraryBoundaries(
               File(std::move(path), "#include <" + std::string(include) + ">\n"))
        .size();
  };
  EXPECT_EQ(count("mvcc/store/store.cc", "rocksdb/db.h"), 1u);
  EXPECT_EQ(count("mvcc/backend/engine/rocksdb_backend.cc", "rocksdb/db.h"), 0u);
  EXPECT_EQ(count("server/server.cc", "boost/beast/core.hpp"), 1u);
  EXPECT_EQ(count("net/http/stream.cc", "boost/beast/core.hpp"), 0u);
  EXPECT_EQ(count("server/server.cc", "grpcpp/grpcpp.h"), 1u);
  EXPECT_EQ(count("api/services/kv.cc", "grpcpp/grpcpp.h"), 0u);
  EXPECT_EQ(count("api/http/health.cc", "openssl/ssl.h"), 1u);
  EXPECT_EQ(count("base/log/log.cc", "openssl/evp.h"), 1u);
  EXPECT_EQ(count("net/tls/tls.cc", "openssl/ssl.h"), 0u);
  EXPECT_EQ(count("net/http/port.cc", "net/tls/session/material.h"), 1u);
  EXPECT_EQ(count("net/http/port.cc", "net/tls/session/stream.h"), 0u);
  EXPECT_EQ(count("server/server.cc", "prometheus/counter.h"), 1u);
  EXPECT_EQ(count("base/metrics/metrics.cc", "prometheus/counter.h"), 0u);
  EXPECT_EQ(
      CheckLibraryBoundaries(File("server/a.cc", "#include \"proto/rpc.grpc.pb.h\"\n")).size(), 1u);
}

TEST(RaftIsPure, NoThreadClockRandomSourceOrFile) {
  for (std::string_view header : {"thread", "mutex", "chrono", "random", "fstream", "atomic"}) {
    EXPECT_EQ(CheckRaftIsPure(File("raft/a.h", "#include <" + std::string(header) + ">\n")).size(),
              1u)
        << header;
  }
  for (std::string_view code :
       {"int x = std::rand();", "seed = time(nullptr);", "return ::time(0);", "std::time(0);",
        "auto now = std::chrono::steady_clock::now();", "std::mt19937 r;", "fopen(p, m);",
        "thread_local int x;"}) {
    EXPECT_EQ(CheckRaftIsPure(File("raft/a.cc", code)).size(), 1u) << code;
    EXPECT_TRUE(CheckRaftIsPure(File("server/a.cc", code)).empty()) << code;
  }
  for (std::string_view code :
       {"// std::rand()", "node.time();", "int64_t time(int x);", "random_.Next();",
        "int election_time(3);", "p->clock();", "Log(\"rand()\");"}) {
    EXPECT_TRUE(CheckRaftIsPure(File("raft/a.cc", code)).empty()) << code;
  }
}

TEST(Coroutines, NoImmediatelyInvokedCoroutineLambdaWithCaptures) {
  EXPECT_EQ(Coroutine("[this]() -> Task { co_await x(); }();").size(), 1u);
  EXPECT_EQ(Coroutine("Spawn([&] { co_return 1; }(), 2);").size(), 1u);
  EXPECT_TRUE(Coroutine("[](Server* s) -> Task { co_await s->x(); }(this);").empty());
  EXPECT_TRUE(Coroutine("const int x = [&] { return 1; }();").empty());
  EXPECT_TRUE(Coroutine("auto f = [this]() -> Task { co_await x(); };").empty());
}

TEST(Contract, TheMainHeaderOpensWithTenLinesOrMore) {
  std::string text = "#pragma once\n";
  for (int i = 0; i < 9; ++i) text += "// line\n";
  EXPECT_EQ(CheckContract(File("wal/wal.h", text + "\n#include <string>\n")).size(), 1u);
  EXPECT_TRUE(CheckContract(File("wal/wal.h", text + "// line\nclass Wal;\n")).empty());
  EXPECT_TRUE(CheckContract(File("wal/segment.h", "#pragma once\n")).empty());
}

TEST(PragmaOnce, EveryHeaderHasIt) {
  EXPECT_EQ(CheckPragmaOnce(File("base/a.h", "#ifndef A\n#define A\n#endif\n")).size(), 1u);
  EXPECT_TRUE(CheckPragmaOnce(File("base/a.h", "// A.\n#pragma once\n")).empty());
  EXPECT_TRUE(CheckPragmaOnce(File("base/a.cc", "int a;\n")).empty());
}

TEST(LineLength, HundredColumns) {
  const std::string hundred(100, 'x');
  EXPECT_TRUE(CheckLineLength(File("base/a.h", hundred + "\n")).empty());
  EXPECT_EQ(CheckLineLength(File("base/a.h", "\n" + hundred + "x\n"))[0].line, 2u);
  std::string umlauts;
  for (int i = 0; i < 100; ++i) umlauts += "\xc3\xbc";
  EXPECT_TRUE(CheckLineLength(File("base/a.h", umlauts)).empty());
}

TEST(NoTabs, OnlyGoHasThem) {
  EXPECT_EQ(CheckNoTabs(File("base/a.h", "a\n\tb\n"))[0].line, 2u);
  EXPECT_TRUE(CheckNoTabs(File("tests/compat/a.go", "\tb\n")).empty());
}

TEST(Todos, NameTheirIssue) {
  const std::string todo = std::string("TO") + "DO";
  EXPECT_EQ(CheckTodos(File("base/a.h", "// " + todo + ": later\n")).size(), 1u);
  EXPECT_EQ(CheckTodos(File("base/a.h", "// " + todo + "(me): later\n")).size(), 1u);
  EXPECT_EQ(CheckTodos(File("base/a.h", "// " + todo + "(#): later\n")).size(), 1u);
  EXPECT_EQ(CheckTodos(File("base/a.h", std::string("// FIX") + "ME\n")).size(), 1u);
  EXPECT_TRUE(CheckTodos(File("base/a.h", "// " + todo + "(#12): later\n")).empty());
  EXPECT_TRUE(CheckTodos(File("base/a.h", "int " + todo + "S;\n")).empty());
  EXPECT_TRUE(CheckTodos(File("base/a.cc", "mkdtemp(\"" + std::string("XX") + "X\");\n")).empty());
}

TEST(Subjects, FlagsStatementsThatBeginWithWhoOrWhat) {
  const auto lines = [](std::string path, std::string_view text) {
    std::vector<size_t> found;
    for (const Finding& f : CheckSubjects(File(std::move(path), text))) found.push_back(f.line);
    return found;
  };
  using Found = std::vector<size_t>;
  EXPECT_EQ(lines("base/a.h", "int a;\n// What is held.\nint b;\n"), Found({2}));
  EXPECT_EQ(lines("base/a.h", "// One thread. Who\n// waits is told.\n"), Found({1}));
  EXPECT_EQ(lines("base/a.h", "// Rules:\n//\n//   - What is sent\n"), Found({3}));
  EXPECT_EQ(lines("base/a.h", "int a;  // in bytes\nint b;  // What is left\n"), Found({2}));
  EXPECT_EQ(lines("base/a.h", "// What is left\n\n// Why?\n"), Found({1}));
  EXPECT_EQ(lines("tests/a.go", "\t// Who leads.\n\tx := 1\n"), Found({1}));
  EXPECT_EQ(lines("base/CMakeLists.txt", "set(x)  # What it links.\n"), Found({1}));
  for (std::string_view text :
       {"// What is left of a.b,\n// and why? Nothing.", "// The table Who\n// What of the page.",
        "// Whatever comes.", "Log(\"What is held.\");", "TEST(WhatIsHeld, What) {}",
        "// Says \"What is it.\""}) {
    EXPECT_EQ(lines("base/a.cc", text), Found()) << text;
  }
}

TEST(NoWallClockTimeouts, FindsTimedWaitsAndClockReads) {
  for (std::string_view code :
       {"cv.WaitWithTimeout(&mu, d);", "mu.AwaitWithDeadline(c, t);",
        "done->WaitForNotificationWithTimeout(d);", "sem_timedwait(&s, &t);",
        "cv.wait_until(lock, std::chrono::system_clock::now() + d);", "context.set_deadline(t);",
        "grpc::Alarm alarm;", "asio::system_timer timer(io);", "timerfd_create(CLOCK_REALTIME, 0);",
        "end = absl::Now() + d;", "end = time(nullptr) + 1;"}) {
    EXPECT_EQ(CheckNoWallClockTimeouts(File("server/a.cc", code)).size(), 1u) << code;
    EXPECT_TRUE(CheckNoWallClockTimeouts(File("tests/a_test.cc", code)).empty()) << code;
  }
  for (std::string_view code :
       {"cv.WaitUntil(mu, t);", "timerfd_create(CLOCK_MONOTONIC, 0);", "// WaitWithTimeout",
        "#include <rocksdb/system_clock.h>", "line.time = clock.WallNow();"}) {
    EXPECT_TRUE(CheckNoWallClockTimeouts(File("server/a.cc", code)).empty()) << code;
  }
  EXPECT_EQ(CheckNoWallClockTimeouts(File("net/tls/x509/chain.cc", "cv.WaitWithTimeout(")).size(),
            1u)
      << "an exemption covers one kind of use only";
}

TEST(ProtobufResults, UncheckedCallsAreFound) {
  for (std::string_view code :
       {"return m.SerializeAsString();", "if (!m->ParseFromArray(p, n)) return;",
        "f(); m.ParseFromString(s);", "{ a->kv.emplace().ParseFromString(s); }",
        "if (x) m.SerializeToString(&s);", "else m.AppendToString(&s);",
        "(void)m.ParseFromZeroCopyStream(&in);"}) {
    EXPECT_EQ(CheckProtobufResults(File("server/a.cc", code)).size(), 1u) << code;
    EXPECT_TRUE(CheckProtobufResults(File("tests/a_test.cc", code)).empty()) << code;
  }
  for (std::string_view code :
       {"return m.ParseFromString(s);", "if (!m.ParseFromString(s)) return;",
        "if (m.ParseFromString(s)) f();", "ok = a() &&\n m.SerializeToString(&s);",
        "CHECK(m.ParseFromString(s));", "// m.SerializeAsString()"}) {
    EXPECT_TRUE(CheckProtobufResults(File("server/a.cc", code)).empty()) << code;
  }
}

TEST(NoSleepInTests, WaitForAConditionInstead) {
  for (std::string_view code : {"std::this_thread::sleep_for(1s);", "usleep(10);", "::sleep(1);",
                                "if (x) sleep(1);", "absl::SleepFor(d);"}) {
    EXPECT_EQ(CheckNoSleepInTests(File("tests/a_test.cc", code)).size(), 1u) << code;
    EXPECT_TRUE(CheckNoSleepInTests(File("server/a.cc", code)).empty()) << code;
  }
  EXPECT_EQ(CheckNoSleepInTests(File("tests/compat/a_test.go", "\ttime.Sleep(d)\n")).size(), 1u);
  EXPECT_TRUE(CheckNoSleepInTests(File("tests/a_test.cc", "// usleep(10)\nenv.sleep(1);")).empty());
}

TEST(NamedByCMake, BySomeListAtOrAboveTheFile) {
  const std::vector<SourceFile> files = {
      File("CMakeLists.txt", "project(x)"),
      File("mvcc/CMakeLists.txt", "kvorum_library(mvcc SOURCES store.cc backend/schema.cc)"),
      File("proto/CMakeLists.txt", "set(protos rpc kv)"),
      File("mvcc/store.cc", ""),
      File("mvcc/backend/schema.cc", ""),
      File("mvcc/forgotten.cc", ""),
      File("mvcc/my_store.cc", ""),
      File("proto/kv.proto", ""),
      File("proto/lost.proto", ""),
      File("tests/http/url_test.cc", ""),
      File("tests/peer/CMakeLists.txt", "kvorum_test(peer SOURCES ../http/url_test.cc)")};
  const Findings found = CheckNamedByCMake(files);
  ASSERT_EQ(found.size(), 3u) << ToString(found);
  EXPECT_EQ(found[0].path, "mvcc/forgotten.cc");
  EXPECT_EQ(found[1].path, "mvcc/my_store.cc");
  EXPECT_EQ(found[2].path, "proto/lost.proto");
}

TEST(HeadersAreIncluded, ByAnotherFile) {
  const std::vector<SourceFile> files = {File("base/used.h", ""), File("base/dead.h", ""),
                                         File("base/a.cc", "#include \"base/used.h\"\n")};
  const Findings found = CheckHeadersAreIncluded(files);
  ASSERT_EQ(found.size(), 1u);
  EXPECT_EQ(found[0].path, "base/dead.h");
}

}  // namespace
}  // namespace kvorum::tidy
