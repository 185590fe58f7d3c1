// Tests .ci/lint-scripts on a small repository without any commit.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

#include "tests/e2e/process.h"
#include "tests/testing/missing_tool.h"

namespace kvorum::e2e {
namespace {

using ::testing::HasSubstr;

class LintScriptsTest : public ::testing::Test {
 protected:
  LintScriptsTest() {
    EXPECT_EQ(Shell("git init -q && mkdir .ci go").exit_code, 0);
    Write(".ci/lint-exempt", "# comment\nold\ngo/old.go\n");
  }
  CommandResult Shell(const std::string& script) const {
    return RunCommand({"env", "--chdir=" + dir_.path(), "bash", "-c", script}, {}, "",
                      std::chrono::seconds(240));
  }
  void Write(const std::string& name, const std::string& text) const {
    std::ofstream(dir_.path() + "/" + name) << text;
  }
  CommandResult Lint() const { return Shell("'" KVORUM_SOURCE_DIR "/.ci/lint-scripts' 2>&1"); }
  void ExpectFinding(const std::string& text) const {
    const CommandResult result = Lint();
    EXPECT_EQ(result.exit_code, 1);
    EXPECT_THAT(result.out, HasSubstr(text));
  }

  ScratchDir dir_;
};

TEST_F(LintScriptsTest, ChecksOnlyNewShellFiles) {
  if (Shell("command -v shellcheck").exit_code != 0) KVORUM_MISSING_TOOL("shellcheck");
  Write("old", "#!/bin/sh\nrm $1\n");
  EXPECT_EQ(Lint().exit_code, 0);
  Write("new", "#!/usr/bin/env bash\nrm $1\n");
  ExpectFinding("In new line 2");
}

TEST_F(LintScriptsTest, ChecksOnlyNewPythonFiles) {
  if (Shell("test -e '" KVORUM_SOURCE_DIR "/build/python-linters/installed'").exit_code != 0)
    KVORUM_MISSING_TOOL("ruff and mypy, which ./dev lint scripts installs");
  Write("old", "#!/usr/bin/env python3\nimport os\n");
  EXPECT_EQ(Lint().exit_code, 0);
  Write("style.py", "unformatted=1\n");
  Write("new", "#!/usr/bin/env python3\ndef untyped():\n    pass\n");
  const CommandResult result = Lint();
  EXPECT_EQ(result.exit_code, 1);
  EXPECT_THAT(result.out, HasSubstr("style.py:1:12: missing-whitespace-around-operator"));
  EXPECT_THAT(result.out, HasSubstr("no-untyped-def"));
}

TEST_F(LintScriptsTest, ChecksOnlyNewGoFiles) {
  if (Shell("PATH=$PATH:/usr/local/go/bin command -v go").exit_code != 0) KVORUM_MISSING_TOOL("Go");
  Write("go/go.mod", "module example\n");
  Write("go/old.go", "package a\nfunc old(x int) { x = x }\n");
  Write("go/new.go", "package a\n");
  const CommandResult clean = Lint();
  EXPECT_EQ(clean.exit_code, 0) << clean.out;
  Write("go/new.go", "package  a\n");
  ExpectFinding("gofmt:\ngo/new.go");
  Write("go/new.go", "package a\n\nfunc f(x int) { x = x }\n");
  ExpectFinding("new.go:3:");
}

}  // namespace
}  // namespace kvorum::e2e
