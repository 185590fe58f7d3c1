package tls

// This file encodes certificates field by field, because x509.CreateCertificate refuses to create
// many of those that the tests need.

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/x509"
	"encoding/asn1"
	"net/netip"
	"sync"
	"time"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// tlv returns a DER element with this tag byte and the concatenated contents.
func tlv(tag byte, contents ...[]byte) []byte {
	return must(asn1.Marshal(asn1.RawValue{
		Class: int(tag >> 6), IsCompound: tag&0x20 != 0, Tag: int(tag & 0x1f),
		Bytes: bytes.Join(contents, nil),
	}))
}

func sequence(contents ...[]byte) []byte { return tlv(0x30, contents...) }
func bitString(bits []byte) []byte       { return tlv(0x03, []byte{0}, bits) }
func integer(n int) []byte               { return must(asn1.Marshal(n)) }
func oid(arcs ...int) []byte             { return must(asn1.Marshal(asn1.ObjectIdentifier(arcs))) }

var derNull, derTrue = []byte{0x05, 0}, []byte{0x01, 1, 0xff}

const utf8String, printableString = 0x0c, 0x13

// commonName returns a distinguished name that has only a common name of this string type.
func commonName(tag byte, name string) []byte {
	return sequence(tlv(0x31, sequence(oid(2, 5, 4, 3), tlv(tag, []byte(name)))))
}

// These return a GeneralName.
func emailName(name string) []byte     { return tlv(0x81, []byte(name)) }
func dnsName(name string) []byte       { return tlv(0x82, []byte(name)) }
func directoryName(name []byte) []byte { return tlv(0xa4, name) }
func uriName(name string) []byte       { return tlv(0x86, []byte(name)) }
func ipName(address string) []byte     { return tlv(0x87, netip.MustParseAddr(address).AsSlice()) }
func ipRange(address, mask string) []byte {
	return tlv(0x87, netip.MustParseAddr(address).AsSlice(), netip.MustParseAddr(mask).AsSlice())
}

// The last arcs of the standard extensions, whose OIDs begin with 2.5.29.
const (
	extSubjectKeyID      = 14
	extKeyUsage          = 15
	extSAN               = 17
	extBasicConstraints  = 19
	extNameConstraints   = 30
	extPolicies          = 32
	extPolicyMappings    = 33
	extAuthorityKeyID    = 35
	extPolicyConstraints = 36
	extExtendedKeyUsage  = 37
	extInhibitAnyPolicy  = 54
)

// The values of the key usage extension.
var (
	usageSignature = []byte{0x03, 2, 7, 0x80}
	usageEncipher  = []byte{0x03, 2, 5, 0x20}
	usageAgreement = []byte{0x03, 2, 3, 0x08}
	usageCertSign  = []byte{0x03, 2, 1, 0x06}
)

func extension(id []byte, critical bool, value []byte) []byte {
	if critical {
		return sequence(id, derTrue, tlv(0x04, value))
	}
	return sequence(id, tlv(0x04, value))
}

// entity is a name with a key.
type entity struct {
	name []byte
	key  crypto.Signer
}

func (e entity) publicKeyInfo() []byte { return must(x509.MarshalPKIXPublicKey(e.key.Public())) }

// keyID derives a key identifier with SHA-1, or with truncated SHA-256 as Go does since 1.25.
func (e entity) keyID(modern bool) []byte {
	old, truncated := sha1.Sum(e.publicKeyInfo()), sha256.Sum256(e.publicKeyInfo())
	if modern {
		return truncated[:20]
	}
	return old[:]
}

func newECKey(curve elliptic.Curve) crypto.Signer { return must(ecdsa.GenerateKey(curve, rand.Reader)) }

// testKeys are mostly of the types that are fast. No verdict depends on their values.
var testKeys = sync.OnceValue(func() []crypto.Signer {
	keys := []crypto.Signer{newECKey(elliptic.P384()), must(rsa.GenerateKey(rand.Reader, 2048))}
	for i := range 4 {
		seed := bytes.Repeat([]byte{byte(i)}, ed25519.SeedSize)
		keys = append(keys, ed25519.NewKeyFromSeed(seed), must(rsa.GenerateKey(rand.Reader, 1280)),
			newECKey(elliptic.P256()), newECKey(elliptic.P256()), newECKey(elliptic.P256()))
	}
	return keys
})

// draft is a certificate before it is signed.
type draft struct {
	version, serial     int
	issuer              entity
	subject, publicKey  []byte
	notBefore, notAfter time.Time
	extensions          [][]byte
	hash                crypto.Hash // Ed25519 ignores it.
	pssSalt             int         // If it is not 0, an RSA key signs with PSS and SHA-256.
}

// newDraft returns a certificate without extensions that is valid now.
func newDraft(subject, issuer entity) *draft {
	today := time.Now().UTC().Truncate(24 * time.Hour)
	return &draft{
		version: 3, serial: 1, issuer: issuer, subject: subject.name, publicKey: subject.publicKeyInfo(),
		notBefore: today.AddDate(0, 0, -100), notAfter: today.AddDate(0, 0, 100), hash: crypto.SHA256,
	}
}

func (d *draft) add(arc int, critical bool, value []byte) *draft {
	d.extensions = append(d.extensions, extension(oid(2, 5, 29, arc), critical, value))
	return d
}

func (d *draft) asCA() *draft { return d.add(extBasicConstraints, true, sequence(derTrue)) }

func (d *draft) signatureAlgorithm() ([]byte, crypto.SignerOpts) {
	switch d.issuer.key.(type) {
	case ed25519.PrivateKey:
		return sequence(oid(1, 3, 101, 112)), crypto.Hash(0)
	case *ecdsa.PrivateKey:
		arcs := map[crypto.Hash][]int{
			crypto.SHA1: {1}, crypto.SHA224: {3, 1}, crypto.SHA256: {3, 2}, crypto.SHA384: {3, 3}, crypto.SHA512: {3, 4},
		}
		return sequence(oid(append([]int{1, 2, 840, 10045, 4}, arcs[d.hash]...)...)), d.hash
	}
	pkcs1 := func(arc int) []byte { return oid(1, 2, 840, 113549, 1, 1, arc) }
	if d.pssSalt != 0 {
		hash := sequence(oid(2, 16, 840, 1, 101, 3, 4, 2, 1), derNull)
		parameters := sequence(tlv(0xa0, hash), tlv(0xa1, sequence(pkcs1(8), hash)), tlv(0xa2, integer(d.pssSalt)))
		return sequence(pkcs1(10), parameters), &rsa.PSSOptions{SaltLength: d.pssSalt, Hash: crypto.SHA256}
	}
	arcs := map[crypto.Hash]int{crypto.SHA1: 5, crypto.SHA224: 14, crypto.SHA256: 11, crypto.SHA384: 12, crypto.SHA512: 13}
	return sequence(pkcs1(arcs[d.hash]), derNull), d.hash
}

// sign returns the certificate in DER.
func (d *draft) sign() []byte {
	algorithm, options := d.signatureAlgorithm()
	var version, extensions []byte
	if d.version > 1 {
		version = tlv(0xa0, integer(d.version-1))
	}
	if d.version == 3 && len(d.extensions) > 0 {
		extensions = tlv(0xa3, sequence(d.extensions...))
	}
	validity := sequence(must(asn1.Marshal(d.notBefore)), must(asn1.Marshal(d.notAfter)))
	signed := sequence(version, integer(d.serial), algorithm, d.issuer.name, validity, d.subject, d.publicKey, extensions)
	signature := must(crypto.SignMessage(d.issuer.key, rand.Reader, signed, options))
	return sequence(signed, algorithm, bitString(signature))
}
