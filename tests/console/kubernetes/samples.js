// Made-up objects for a real API server. APPLICATION is a small, realistic workload, from which the
// stored fixture is captured. otherKinds() adds an object of every other kind that can be stored.

import { generateKeyPairSync, sign } from "node:crypto";

const NAMESPACE = "shop";

/** The API server removes the namespace of a cluster-scoped object. */
function object(apiVersion, kind, name, fields = {}, metadata = {}) {
  return { apiVersion, kind, metadata: { name, namespace: NAMESPACE, ...metadata }, ...fields };
}

function sample(apiVersion, kind, fields, name = "sample") {
  return object(apiVersion, kind, name, fields);
}

const labels = { "app.kubernetes.io/name": "checkout" };
const selector = { matchLabels: labels };
const podSpec = {
  containers: [
    {
      name: "checkout",
      image: "registry.example/shop/checkout:2.14.1",
      args: ["--listen=:8080", "--config=/etc/checkout/config.yaml"],
      ports: [{ name: "http", containerPort: 8080 }],
      env: [
        { name: "LOG_LEVEL", value: "info" },
        { name: "DB_PASSWORD", valueFrom: { secretKeyRef: { name: "database", key: "password" } } },
      ],
      resources: { requests: { cpu: "250m", memory: "256Mi" }, limits: { memory: "512Mi" } },
      readinessProbe: { httpGet: { path: "/ready", port: "http" } },
      volumeMounts: [{ name: "config", mountPath: "/etc/checkout", readOnly: true }],
      securityContext: { allowPrivilegeEscalation: false, runAsUser: 65532 },
    },
  ],
  volumes: [{ name: "config", configMap: { name: "checkout" } }],
};
const template = { metadata: { labels }, spec: podSpec };

export const SECRET_PASSWORD = "correct-horse-battery-staple";
const secret = object("v1", "Secret", "database", {
  type: "Opaque",
  stringData: { username: "checkout", password: SECRET_PASSWORD },
});
const lastApplied = { "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify(secret) };

export function deployment(replicas, version) {
  const image = `registry.example/shop/checkout:${version}`;
  const spec = { ...podSpec, containers: [{ ...podSpec.containers[0], image }] };
  const fields = { spec: { replicas, selector, template: { ...template, spec } } };
  return object("apps/v1", "Deployment", "checkout", fields, { labels });
}

function pod(suffix, nodeName) {
  const spec = { ...podSpec, nodeName };
  return object("v1", "Pod", `checkout-7d9c6b5f48-${suffix}`, { spec }, { labels });
}

function nodeLease(name) {
  const renewTime = "2026-03-02T09:41:07.204518Z";
  const spec = { holderIdentity: name, leaseDurationSeconds: 40, renewTime };
  return object(
    "coordination.k8s.io/v1",
    "Lease",
    name,
    { spec },
    { namespace: "kube-node-lease" },
  );
}

const databaseSchema = {
  type: "object",
  properties: { spec: { type: "object", "x-kubernetes-preserve-unknown-fields": true } },
};

export const APPLICATION = [
  object("v1", "Namespace", NAMESPACE),
  object("v1", "ConfigMap", "checkout", {
    data: {
      "config.yaml": "currency: EUR\npayments:\n  timeout: 5s\n  retries: 3\n",
      "feature-flags": "one-click,gift-cards",
    },
  }),
  { ...secret, metadata: { ...secret.metadata, annotations: lastApplied } },
  deployment(2, "2.13.0"),
  pod("4xk2p", "node-1"),
  pod("m8wzr", "node-2"),
  pod("tq5vd", "node-3"),
  object("v1", "Service", "checkout", {
    spec: { selector: labels, ports: [{ name: "http", port: 80, targetPort: 8080 }] },
  }),
  ...["node-1", "node-2", "node-3"].map(nodeLease),
  object("apiextensions.k8s.io/v1", "CustomResourceDefinition", "databases.example.com", {
    spec: {
      group: "example.com",
      scope: "Namespaced",
      names: { kind: "Database", plural: "databases" },
      versions: [
        { name: "v1", served: true, storage: true, schema: { openAPIV3Schema: databaseSchema } },
      ],
    },
  }),
  object("example.com/v1", "Database", "orders", {
    spec: {
      engine: "postgres",
      version: "17",
      replicas: 3,
      storage: { size: "200Gi", fillFactor: 0.85, growth: 1.5 },
      backup: { enabled: true, schedule: "0 3 * * *", retentionDays: -1 },
      extensions: ["pgcrypto", "pg_trgm"],
    },
  }),
];

/** The resource that the API server is configured to encrypt. */
export const ENCRYPTED_RESOURCE = "vaults.example.com";
export const ENCRYPTED = [
  object("apiextensions.k8s.io/v1", "CustomResourceDefinition", ENCRYPTED_RESOURCE, {
    spec: {
      ...APPLICATION.find(({ kind }) => kind === "CustomResourceDefinition").spec,
      names: { kind: "Vault", plural: "vaults" },
    },
  }),
  object("example.com/v1", "Vault", "payments", { spec: { key: "made-up" } }),
];

const jobSpec = { template: { spec: { ...podSpec, restartPolicy: "Never" } } };
const claimSpec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
const rules = [{ apiGroups: [""], resources: ["pods"], verbs: ["get", "list"] }];
const subjects = [{ kind: "ServiceAccount", name: "sample", namespace: NAMESPACE }];
const roleRef = (kind) => ({ apiGroup: "rbac.authorization.k8s.io", kind, name: "sample" });
const devices = { requests: [{ name: "gpu", exactly: { deviceClassName: "sample" } }] };

// The webhooks and policies match a group that does not exist, so that they are never called.
const unusedRules = [
  { apiGroups: ["unused.test"], apiVersions: ["v1"], resources: ["*"], operations: ["CREATE"] },
];
const webhooks = [
  {
    name: "hook.example.com",
    clientConfig: { service: { namespace: NAMESPACE, name: "unused" } },
    rules: unusedRules,
    sideEffects: "None",
    admissionReviewVersions: ["v1"],
  },
];
const matchConstraints = { resourceRules: unusedRules };

function podCertificateRequest() {
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const uid = "8c3f7a52-1d0e-4b6a-9f21-5e7d4c3b2a10";
  return {
    signerName: "example.com/signer",
    podName: "sample",
    podUID: uid,
    serviceAccountName: "sample",
    serviceAccountUID: uid,
    nodeName: "node-1",
    nodeUID: uid,
    pkixPublicKey: publicKey.export({ type: "spki", format: "der" }).toString("base64"),
    proofOfPossession: sign(null, Buffer.from(uid), privateKey).toString("base64"),
  };
}

function group(apiVersion, fieldsByKind) {
  return Object.entries(fieldsByKind).map(([kind, fields]) => sample(apiVersion, kind, fields));
}

/**
 * Returns an object of each kind that neither APPLICATION nor the API server itself creates.
 * `certificate` and `request` are a CA certificate and a certificate signing request in PEM.
 */
export function otherKinds({ certificate, request }) {
  return [
    ...group("v1", {
      ConfigMap: { binaryData: { empty: "", bytes: "AP/+gA==" }, data: { 0: "yes" } },
      Endpoints: { subsets: [{ addresses: [{ ip: "192.0.2.1" }], ports: [{ port: 80 }] }] },
      Event: { involvedObject: { apiVersion: "v1", kind: "Secret", namespace: NAMESPACE } },
      LimitRange: { spec: { limits: [{ type: "Container", max: { cpu: "1500m" } }] } },
      Node: { spec: { taints: [{ key: "spot", effect: "NoSchedule" }] } },
      PersistentVolume: {
        spec: {
          accessModes: ["ReadWriteOnce"],
          capacity: { storage: "1Gi" },
          hostPath: { path: "/v" },
        },
      },
      PersistentVolumeClaim: { spec: claimSpec },
      PodTemplate: { template },
      ReplicationController: { spec: { replicas: 0, template } },
      ResourceQuota: { spec: { hard: { "count/widgets.unused.test": "1k" } } },
      ServiceAccount: { automountServiceAccountToken: false },
    }),
    ...group("admissionregistration.k8s.io/v1", {
      MutatingWebhookConfiguration: { webhooks },
      ValidatingWebhookConfiguration: { webhooks },
      ValidatingAdmissionPolicy: {
        spec: { matchConstraints, validations: [{ expression: "1 < 2" }] },
      },
      ValidatingAdmissionPolicyBinding: {
        spec: { policyName: "sample", validationActions: ["Warn"] },
      },
    }),
    ...group("admissionregistration.k8s.io/v1beta1", {
      MutatingAdmissionPolicy: {
        spec: {
          matchConstraints,
          reinvocationPolicy: "Never",
          mutations: [
            {
              patchType: "JSONPatch",
              jsonPatch: { expression: '[JSONPatch{op: "remove", path: "/spec"}]' },
            },
          ],
        },
      },
      MutatingAdmissionPolicyBinding: { spec: { policyName: "sample" } },
    }),
    ...group("apps/v1", {
      ControllerRevision: { revision: 1, data: { spec: { template } } },
      DaemonSet: { spec: { selector, template } },
      ReplicaSet: { spec: { selector, template } },
      StatefulSet: {
        spec: {
          selector,
          template,
          volumeClaimTemplates: [{ metadata: { name: "data" }, spec: claimSpec }],
        },
      },
    }),
    sample("autoscaling/v2", "HorizontalPodAutoscaler", {
      spec: {
        maxReplicas: 9,
        scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "checkout" },
      },
    }),
    ...group("batch/v1", {
      CronJob: { spec: { schedule: "*/5 * * * *", jobTemplate: { spec: jobSpec } } },
      Job: { spec: jobSpec },
    }),
    sample("certificates.k8s.io/v1", "CertificateSigningRequest", {
      spec: { request: btoa(request), signerName: "example.com/signer", usages: ["client auth"] },
    }),
    sample("certificates.k8s.io/v1beta1", "ClusterTrustBundle", {
      spec: { trustBundle: certificate },
    }),
    sample("certificates.k8s.io/v1alpha1", "PodCertificateRequest", {
      spec: podCertificateRequest(),
    }),
    sample("coordination.k8s.io/v1beta1", "LeaseCandidate", {
      spec: {
        leaseName: "sample",
        binaryVersion: "1.34.0",
        emulationVersion: "1.34.0",
        strategy: "OldestEmulationVersion",
      },
    }),
    sample("discovery.k8s.io/v1", "EndpointSlice", {
      addressType: "IPv4",
      endpoints: [{ addresses: ["192.0.2.1"], conditions: { ready: false } }],
    }),
    sample("internal.apiserver.k8s.io/v1alpha1", "StorageVersion", { spec: {} }, "unused.samples"),
    ...group("networking.k8s.io/v1", {
      Ingress: {
        spec: { defaultBackend: { service: { name: "checkout", port: { number: 80 } } } },
      },
      IngressClass: { spec: { controller: "example.com/ingress" } },
      NetworkPolicy: { spec: { podSelector: {}, ingress: [{}, { ports: [{ port: "http" }] }] } },
    }),
    sample("node.k8s.io/v1", "RuntimeClass", { handler: "runc" }),
    sample("policy/v1", "PodDisruptionBudget", { spec: { selector, minAvailable: "50%" } }),
    ...group("rbac.authorization.k8s.io/v1", {
      ClusterRole: { rules },
      ClusterRoleBinding: { subjects, roleRef: roleRef("ClusterRole") },
      Role: { rules },
      RoleBinding: { subjects, roleRef: roleRef("Role") },
    }),
    ...group("resource.k8s.io/v1", {
      DeviceClass: {
        spec: { config: [{ opaque: { driver: "gpu.example.com", parameters: { a: [1] } } }] },
      },
      ResourceClaim: { spec: { devices } },
      ResourceClaimTemplate: { spec: { spec: { devices } } },
      ResourceSlice: {
        spec: {
          driver: "gpu.example.com",
          nodeName: "node-1",
          pool: { name: "node-1", resourceSliceCount: 1 },
          devices: [
            {
              name: "gpu-0",
              attributes: { index: { int: 0 } },
              capacity: { memory: { value: "80Gi" } },
            },
          ],
        },
      },
    }),
    sample("resource.k8s.io/v1alpha3", "DeviceTaintRule", {
      spec: { taint: { key: "example.com/broken", effect: "NoSchedule" } },
    }),
    ...group("storage.k8s.io/v1", {
      CSIDriver: { spec: {} },
      CSINode: { spec: { drivers: [] } },
      CSIStorageCapacity: { storageClassName: "sample", capacity: "5Ti" },
      StorageClass: { provisioner: "example.com/disk" },
      VolumeAttachment: {
        spec: {
          attacher: "disk.example.com",
          nodeName: "node-1",
          source: { persistentVolumeName: "sample" },
        },
      },
      VolumeAttributesClass: { driverName: "disk.example.com", parameters: { iops: "3000" } },
    }),
    sample("storagemigration.k8s.io/v1alpha1", "StorageVersionMigration", {
      spec: { resource: { version: "v1", resource: "pods" } },
    }),
  ];
}
