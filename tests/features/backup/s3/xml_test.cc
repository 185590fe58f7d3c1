#include "features/backup/s3/xml.h"

#include "tests/testing/expect_ok.h"

namespace kvorum::backup {
namespace {

TEST(XmlTest, DecodesText) {
  ASSERT_OK_AND_ASSIGN(const XmlElement root,
                       ParseXml(" \n<?xml version='1.0'?><a xmlns='n'><b>&#34;" + EscapeXml("<&>") +
                                "</b><c/></a>"));
  EXPECT_EQ(root.name, "a");
  EXPECT_EQ(root.Text("b"), "\"<&>");
  EXPECT_EQ(root.Text("missing"), "");
}

TEST(XmlTest, RejectsEntitiesAndExcessiveDocuments) {
  std::string deep;
  for (int i = 0; i < 100; ++i) deep.insert(0, "<a>").append("</a>");
  std::string wide = "<a>";
  for (int i = 0; i < 200'000; ++i) wide += "<b/>";
  for (const std::string& document : std::vector<std::string>{
           "", "<a>", "<a></b>", "<!DOCTYPE a [<!ENTITY e 'x'>]><a>&e;</a>", deep, wide + "</a>"}) {
    EXPECT_CODE(kInvalidArgument, ParseXml(document)) << document.substr(0, 50);
  }
}

}  // namespace
}  // namespace kvorum::backup
