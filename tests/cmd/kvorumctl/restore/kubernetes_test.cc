#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/strings.h"
#include "cmd/kvorumctl/restore/kubernetes_metadata.h"
#include "cmd/kvorumctl/restore/kubernetes_plan.h"
#include "cmd/kvorumctl/restore/report.h"
#include "tests/cmd/kvorumctl/restore/fake_cluster.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::ctl::restore {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr char kEncryptedObject[] = "k8s:enc:aesgcm:v1:key:\x8f\x01";

KubernetesNamespace NamespaceNamed(const std::string& name) {
  return KubernetesNamespace::Create("/r", name).value();
}

std::string JsonObject(const std::string& uid, const std::vector<std::string>& owners = {},
                       bool controller = true) {
  nlohmann::json object = {{"metadata", {{"uid", uid}}}};
  for (const std::string& owner : owners) {
    object["metadata"]["ownerReferences"].push_back({{"uid", owner}, {"controller", controller}});
  }
  return object.dump();
}

// Encodes a short length-delimited Protobuf field with a number below 16.
std::string ProtobufField(int number, const std::string& bytes) {
  return std::string{static_cast<char>(number << 3 | 2), static_cast<char>(bytes.size())} + bytes;
}

// Encodes a short CBOR byte string.
std::string CborBytes(const std::string& text) {
  return static_cast<char>(0x40 + text.size()) + text;
}

TEST(KubernetesKeysTest, SelectsOnlyTheNamespaceAndItsObjects) {
  // These names are also segments of the keys of other objects.
  for (const std::string name : {"shop", "specs", "endpoints", "widgets", "apiservices"}) {
    const KubernetesNamespace ns = NamespaceNamed(name);
    const auto contains = [&](std::string key) {
      if (key.find('@') != std::string::npos) key.replace(key.find('@'), 1, name);
      return ns.Contains(key);
    };
    for (const char* key :
         {"/r/namespaces/@", "/r/pods/@/a", "/r/events/@/a.17", "/r/controllers/@/a",
          "/r/services/specs/@/a", "/r/services/endpoints/@/a", "/r/example.com/widgets/@/a"}) {
      EXPECT_TRUE(contains(key)) << name << " " << key;
    }
    for (const char* key :
         {"/r/namespaces/@-2", "/r/minions/@", "/r/masterleases/@", "/r/ranges/@", "/r/@",
          "/r/pods/@-2/a", "/r/pods/other/@", "/r/pods/@/a/b", "/r/@/other/a", "/r2/pods/@/a",
          "/r/services/specs/other/@", "/r/services/endpoints/other/@", "/r/example.com/widgets/@",
          "/r/example.com/widgets/other/@", "/r/apiregistration.k8s.io/apiservices/v1.apps",
          "/r/apiextensions.k8s.io/customresourcedefinitions/@", "/r/", ""}) {
      EXPECT_FALSE(contains(key)) << name << " " << key;
    }
  }
}

TEST(KubernetesKeysTest, NormalizesThePrefixAndChecksTheName) {
  for (const auto& [prefix, key] : {std::pair{"kubernetes.io", "/kubernetes.io/namespaces/a"},
                                    {"/a.b//c/", "/a.b/c/namespaces/a"},
                                    {"", "/namespaces/a"}}) {
    EXPECT_TRUE(KubernetesNamespace::Create(prefix, "a")->Contains(key)) << prefix;
  }
  for (const char* name : {"", "a/b", "a,b", "Shop", "*"}) {
    EXPECT_FALSE(KubernetesNamespace::Create("/r", name).ok()) << name;
  }
}

TEST(KubernetesKeysTest, ReadsNoOtherValuesAndSkipsLargeResources) {
  FakeCluster cluster;
  cluster.limit = 10000;
  std::set<std::string> selected = {"/r/namespaces/shop"};
  for (int i = 0; i < 3000; ++i) {
    for (const char* prefix : {"/r/a.b/c/", "/r/pods/a/", "/r/pods/z/", "/r/services/specs/z/"}) {
      cluster.Put(StrCat(prefix, i), "other");
    }
    if (i >= 300) continue;
    cluster.Put(StrCat("/r/flat", i), "other");
    for (const char* resource : {"a.b/d", "pods", "services/endpoints", "services/specs"}) {
      selected.insert(StrCat("/r/", resource, "/shop/", i));
    }
  }
  for (const std::string& key : selected) cluster.Put(key, "1");
  int calls = 0;
  cluster.before_call = [&] {
    ++calls;
    return Status();
  };
  ASSERT_OK_AND_ASSIGN(const KeySet set,
                       ReadCurrent(cluster, {.kubernetes = NamespaceNamed("shop")}));
  EXPECT_TRUE(std::ranges::equal(set.keys, selected, {}, [](auto& pair) { return pair.first; }));
  EXPECT_EQ(cluster.value_bytes_read, selected.size());
  EXPECT_LT(calls, 20);
}

TEST(KubernetesMetadataTest, ReadsEachEncodingAndNoTruncatedValue) {
  const std::string time = "1970-01-01T00:01:40Z";
  const std::string protobuf =
      std::string("k8s\0", 4) + ProtobufField(1, "") +
      ProtobufField(2, ProtobufField(1, ProtobufField(5, "u") + ProtobufField(9, "\x08\x64") +
                                            ProtobufField(13, ProtobufField(4, "a")) +
                                            ProtobufField(13, ProtobufField(4, "b"))));
  const std::string json =
      R"({"metadata":{"uid":"u","deletionTimestamp":")" + time +
      R"(","ownerReferences":[{"uid":"a"},{"uid":"b"}]},"spec":{"metadata":{"uid":"x"}}})";
  const std::string uid = CborBytes("uid");
  const std::string cbor = "\xd9\xd9\xf7\xa2" + CborBytes("spec") + "\x83\xd6" + CborBytes("\xff") +
                           "\xf9\x3e\x01\x19\x41\x41" + CborBytes("metadata") + "\xa3" + uid +
                           CborBytes("u") + CborBytes("deletionTimestamp") + CborBytes(time) +
                           CborBytes("ownerReferences") + "\x82\xa1" + uid + CborBytes("a") +
                           "\xa1" + uid + CborBytes("b");
  for (const std::string& value : {protobuf, json, cbor}) {
    const std::optional<ObjectMetadata> metadata = ReadObjectMetadata(value);
    ASSERT_TRUE(metadata) << value;
    EXPECT_EQ(metadata->uid, "u");
    EXPECT_EQ(metadata->deletion_time, time);
    EXPECT_THAT(metadata->owner_uids, ElementsAre("a", "b"));
    for (size_t i = 0; i < value.size(); ++i) {
      EXPECT_FALSE(ReadObjectMetadata(value.substr(0, i))) << i;
    }
  }
}

TEST(KubernetesMetadataTest, OnlyATrueFlagOfAnOwnerIsAController) {
  for (const bool flag : {false, true}) {
    // Field 6 is `controller`, and field 7 is `blockOwnerDeletion`.
    const std::string owner = ProtobufField(4, "a") + '\x30' + static_cast<char>(flag) + "\x38\x01";
    const std::string protobuf =
        std::string("k8s\0", 4) +
        ProtobufField(2, ProtobufField(1, ProtobufField(5, "u") + ProtobufField(13, owner) +
                                              ProtobufField(13, ProtobufField(4, "b"))));
    nlohmann::json object = nlohmann::json::parse(JsonObject("u", {"a"}, flag));
    object["metadata"]["ownerReferences"].push_back(
        {{"uid", "b"}, {"controller", false}, {"blockOwnerDeletion", true}});
    object["spec"]["controller"] = true;
    std::string cbor;
    nlohmann::json::to_cbor(object, cbor);
    for (const std::string& value : {protobuf, object.dump(), "\xd9\xd9\xf7" + cbor}) {
      EXPECT_EQ(ReadObjectMetadata(value).value().has_controller, flag) << value;
    }
  }
}

TEST(KubernetesMetadataTest, OtherValuesAreUnreadable) {
  const std::string cbor = "\xd9\xd9\xf7";
  const std::string protobuf("k8s\0", 4);
  constexpr size_t kLong = 1 << 20;
  for (const std::string& value :
       {std::string(kEncryptedObject), std::string(R"({"metadata":{"uid":7}})"),
        std::string(kLong, '['), cbor + std::string(kLong, '\x81'),
        cbor + std::string(kLong, '\x7f'), cbor + "\x9b" + std::string(8, '\xff'),
        cbor + '\x5b' + std::string(8, '\xff'), protobuf + std::string(kLong, '\x13'),
        protobuf + "\x10\x01"}) {
    EXPECT_FALSE(ReadObjectMetadata(value)) << value.substr(0, 20);
  }
}

class NamespacePlanTest : public ::testing::Test {
 protected:
  NamespacePlanTest() { source_.Put(ns_.Key(), JsonObject("ns")); }

  StatusOr<Plan> MakeShopPlan(const Policy& policy = {}) {
    RETURN_IF_ERROR(CheckNamespaceSource(ns_, source_.now, nullptr));
    return MakeNamespacePlan(cluster_, ns_, source_.now, cluster_.now, policy);
  }

  // Returns the names of the objects in each stage.
  std::vector<std::string> Stages() {
    const Plan plan = MakeShopPlan().value();
    std::map<size_t, std::string> names;
    for (const Difference& d : plan.differences) {
      names[d.stage] += d.key.substr(d.key.rfind('/') + 1);
    }
    std::vector<std::string> stages;
    for (const auto& [stage, text] : names) stages.push_back(text);
    return stages;
  }

  const KubernetesNamespace ns_ = NamespaceNamed("shop");
  FakeCluster source_;
  FakeCluster cluster_;
};

TEST_F(NamespacePlanTest, OwnersPrecedeOlderDependentsAndCyclesComeLast) {
  source_.Put("/r/x/shop/y", JsonObject("y", {"z"}));
  source_.Put("/r/x/shop/z", JsonObject("z", {"y"}));
  source_.Put("/r/x/shop/a", JsonObject("a", {"b", "c"}));
  source_.Put("/r/x/shop/b", JsonObject("b", {"c"}));
  source_.Put("/r/x/shop/c", JsonObject("c"));
  source_.Put("/r/x/shop/d", JsonObject("d"));
  EXPECT_THAT(Stages(), ElementsAre("shop", "cd", "b", "a", "yz"));
}

TEST_F(NamespacePlanTest, UnreadableObjectsFollowInTheOrderOfCreation) {
  source_.Put("/r/x/shop/e", kEncryptedObject);
  source_.Put("/r/x/shop/d", JsonObject("d", {"e"}));
  source_.Put("/r/x/shop/c", JsonObject("c", {"d"}));
  source_.Put("/r/y/shop/b", kEncryptedObject);
  source_.Put("/r/z/shop/a", JsonObject("a"));
  EXPECT_THAT(Stages(), ElementsAre("shop", "a", "e", "d", "c", "b"));
  EXPECT_THAT(MakeShopPlan()->warnings, Contains(HasSubstr("unreadable objects (x, y)")));
}

TEST_F(NamespacePlanTest, OwnedPodsAreNeitherCreatedNorRevertedNorDeleted) {
  source_.Put("/r/pods/shop/bare", JsonObject("a"));
  source_.Put("/r/pods/shop/encrypted", kEncryptedObject);
  source_.Put("/r/pods/shop/missing", JsonObject("b", {"set"}));
  source_.Put("/r/pods/shop/changed", JsonObject("c"));
  cluster_.Put("/r/pods/shop/changed", JsonObject("c", {"set"}));
  cluster_.Put("/r/pods/shop/newer", JsonObject("d", {"set"}));
  ASSERT_OK_AND_ASSIGN(const Plan plan, MakeShopPlan({.overwrite = true, .prune = true}));
  EXPECT_THAT(PlanText(plan, true), HasSubstr("create 3, revert 0, delete 0"));
  EXPECT_THAT(PlanJson(plan, true), HasSubstr(R"("owned_pods":3)"));
  EXPECT_THAT(plan.warnings, Contains(HasSubstr("including Pods that have a controller")));
}

TEST_F(NamespacePlanTest, APodWithAnOwnerButNoControllerFollowsItsOwner) {
  source_.Put("/r/pods/shop/p", JsonObject("p", {"m"}, /*controller=*/false));
  source_.Put("/r/x/shop/m", JsonObject("m"));
  EXPECT_THAT(PlanText(MakeShopPlan().value(), true), HasSubstr("create 3, revert 0, delete 0"));
  EXPECT_THAT(Stages(), ElementsAre("shop", "m", "p"));
}

TEST_F(NamespacePlanTest, WarnsOfObjectsThatOnlySkippedPodsOwn) {
  source_.Put("/r/pods/shop/p", JsonObject("p", {"set"}));
  source_.Put("/r/x/shop/set", JsonObject("set"));
  source_.Put("/r/x/shop/orphan", JsonObject("a", {"p"}));
  source_.Put("/r/x/shop/shared", JsonObject("b", {"p", "set"}));
  const Plan plan = MakeShopPlan().value();
  EXPECT_THAT(plan.warnings, Contains(HasSubstr("only skipped Pods own")).Times(1));
  EXPECT_THAT(plan.warnings, Contains(HasSubstr("/r/x/shop/orphan")));
}

TEST_F(NamespacePlanTest, WarnsOfAMissingDefinition) {
  source_.Put("/r/example.com/widgets/shop/a", JsonObject("a"));
  const std::string key = "/r/apiextensions.k8s.io/customresourcedefinitions/widgets.example.com";
  EXPECT_THAT(MakeShopPlan()->warnings, Contains(HasSubstr(key)));
  cluster_.Put(key, kEncryptedObject);
  EXPECT_THAT(MakeShopPlan()->warnings, Not(Contains(HasSubstr(key))));
}

TEST_F(NamespacePlanTest, RefusesATerminatingOrMissingNamespaceButNotAnUnreadableOne) {
  const std::string terminating = R"({"metadata":{"uid":"ns","deletionTimestamp":"noon\u001b"}})";
  const auto error = [this] { return std::string(MakeShopPlan().status().message()); };
  cluster_.Put(ns_.Key(), terminating);
  EXPECT_THAT(error(), HasSubstr("terminating in the cluster"));
  cluster_.Put(ns_.Key(), kEncryptedObject);
  EXPECT_THAT(MakeShopPlan()->warnings, ElementsAre(HasSubstr("terminating in the cluster")));
  source_.Put(ns_.Key(), terminating);
  EXPECT_THAT(error(), HasSubstr("from before noon\\x1b"));
  source_.now.keys.clear();
  EXPECT_THAT(error(), HasSubstr("the source has no key /r/namespaces/shop"));
}

}  // namespace
}  // namespace kvorum::ctl::restore
