package tls

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
)

// chainCase is the input of one verification.
type chainCase struct {
	host               string // If it is empty, the chain is a client's.
	trusted, presented [][]byte
}

// chainGenerator creates a hierarchy of CAs with a leaf. Each CA may have renewed and cross-signed
// certificates and namesakes, and each certificate may have faults.
type chainGenerator struct {
	*rand.Rand
	chainCase

	lenient bool // Allows the traits that OpenSSL and Go treat differently.
	// These make the extensions of one kind frequent, so that several certificates have them.
	constrained, withPolicies bool
}

func pick[T any](g *chainGenerator, choices ...T) T { return choices[g.IntN(len(choices))] }

// several returns the concatenation of 1 to 3 results of next.
func (g *chainGenerator) several(next func() []byte) []byte {
	var all []byte
	for range 1 + g.IntN(3) {
		all = append(all, next()...)
	}
	return all
}

func (g *chainGenerator) chance(percent int) bool { return g.IntN(100) < percent }

// differs is like chance, for a trait that OpenSSL and Go treat differently.
func (g *chainGenerator) differs(percent int) bool { return g.lenient && g.chance(percent) }

func generateChain(seed uint64) chainCase {
	g := &chainGenerator{Rand: rand.New(rand.NewPCG(seed, 0))}
	g.lenient, g.constrained = g.chance(35), g.chance(35)
	g.withPolicies = g.differs(35)
	if g.chance(40) {
		g.host = pick(g, "a.example.test", "A.Example.test.", "x.a.example.test", "10.1.2.3")
	}
	cas := []entity{g.newEntity("ca0")}
	for i := range pick(g, 0, 0, 1, 1, 2, 3) {
		ca := g.newEntity(fmt.Sprint("ca", i+1))
		if g.differs(10) {
			ca.name = cas[i].name
		}
		cas = append(cas, ca)
	}
	for level := range cas {
		g.certifyCA(cas, level)
	}
	g.Shuffle(len(g.trusted), func(i, j int) { g.trusted[i], g.trusted[j] = g.trusted[j], g.trusted[i] })
	g.Shuffle(len(g.presented), func(i, j int) { g.presented[i], g.presented[j] = g.presented[j], g.presented[i] })
	leaf := g.leaf(cas[len(cas)-1])
	if g.chance(3) {
		g.trusted = append(g.trusted, leaf)
	}
	g.presented = append([][]byte{leaf}, g.presented...)
	return g.chainCase
}

func (g *chainGenerator) newEntity(name string) entity {
	if g.differs(2) {
		return entity{commonName(printableString, name+"_"), pick(g, testKeys()...)}
	}
	return entity{commonName(utf8String, name), pick(g, testKeys()...)}
}

// certifyCA adds the certificates of one CA to the bundle, to the presented chain or to both.
func (g *chainGenerator) certifyCA(cas []entity, level int) {
	for version := range pick(g, 1, 1, 1, 2, 2, 3) {
		subject, issuer := cas[level], cas[max(level-1, 0)]
		if version > 0 && g.chance(25) {
			issuer = pick(g, cas...) // A cross-signature, which may form a loop.
			if level > 0 && bytes.Equal(issuer.name, subject.name) && !g.differs(100) {
				issuer = cas[0]
			}
		}
		if version > 0 && g.chance(25) {
			subject.key = pick(g, testKeys()...) // A namesake.
			if level == 0 {
				issuer = subject
			}
		}
		der := g.ca(subject, issuer)
		if level == 0 && g.chance(95) || g.chance(15) {
			g.trusted = append(g.trusted, der)
		}
		if level > 0 && g.chance(92) || g.chance(20) {
			g.presented = append(g.presented, der)
		}
	}
}

// certificate returns a draft with the fields that CAs and leaves have in common.
func (g *chainGenerator) certificate(subject, issuer entity) *draft {
	d := newDraft(subject, issuer)
	d.serial = 1 + g.IntN(3)
	switch {
	case g.chance(4):
		d.notAfter = d.notBefore.AddDate(0, 0, 1)
	case g.chance(2):
		d.notBefore = d.notAfter.AddDate(0, 0, -1)
	case g.chance(5):
		d.notAfter = d.notAfter.AddDate(100, 0, 0)
	}
	switch {
	case g.chance(3):
		d.hash = crypto.SHA1
	case g.chance(30):
		d.hash, d.pssSalt = pick(g, crypto.SHA384, crypto.SHA512), pick(g, 0, 32)
	case g.differs(3):
		d.hash, d.pssSalt = crypto.SHA224, pick(g, 0, 40)
	}
	g.addKeyIDs(d, subject)
	if g.chance(15) {
		purpose := func() []byte {
			return pick(g, oid(1, 3, 6, 1, 5, 5, 7, 3, pick(g, 1, 2, 3)), oid(1, 3, 6, 1, 5, 5, 7, 3, pick(g, 1, 2)),
				oid(2, 5, 29, 37, 0), oid(1, 3, 6, 1, 4, 1, 311, 10, 3, 3))
		}
		d.add(extExtendedKeyUsage, g.chance(30), sequence(g.several(purpose)))
	}
	if g.chance(10) {
		d.extensions = append(d.extensions, extension(oid(1, 3, 9999, 1), g.chance(10), derNull))
	}
	if g.withPolicies {
		g.addPolicies(d)
	}
	g.addOddities(d)
	return d
}

// addKeyIDs adds identifiers that often disagree with the issuer's certificate, as after a renewal.
func (g *chainGenerator) addKeyIDs(d *draft, subject entity) {
	if g.chance(80) {
		d.add(extSubjectKeyID, g.differs(1), tlv(0x04, subject.keyID(g.chance(20))))
	}
	keyID := tlv(0x80, d.issuer.keyID(g.chance(20)))
	serial := append(tlv(0xa1, directoryName(commonName(utf8String, "ca0"))), tlv(0x82, []byte{byte(1 + g.IntN(3))})...)
	if g.chance(80) {
		d.add(extAuthorityKeyID, false, pick(g, sequence(keyID), sequence(keyID), sequence(keyID, serial), sequence(serial)))
	}
}

func (g *chainGenerator) addOddities(d *draft) {
	switch {
	case g.chance(1):
		d.issuer.key = pick(g, testKeys()...) // A forged signature.
	case g.differs(2):
		d.serial = -5
	case g.differs(2):
		d.issuer.name = bytes.Replace(d.issuer.name, []byte("ca"), []byte("CA"), 1)
	case g.differs(2):
		netscapeCertType := oid(2, 16, 840, 1, 113730, 1, 1)
		d.extensions = append(d.extensions, extension(netscapeCertType, true, bitString([]byte{0xff})))
	case g.differs(1):
		repeated := extension(oid(1, 3, 9999, 2), false, derNull)
		d.extensions = append(d.extensions, repeated, repeated)
	}
}

func (g *chainGenerator) addPolicies(d *draft) {
	anyPolicy := oid(2, 5, 29, 32, 0)
	policy := func() []byte {
		if g.chance(3) {
			return anyPolicy
		}
		return oid(1, 3, 9999, 3, g.IntN(3))
	}
	var policies []byte
	for _, id := range [][]byte{anyPolicy, oid(1, 3, 9999, 3, 0), oid(1, 3, 9999, 3, 1), oid(1, 3, 9999, 3, 2)} {
		if g.chance(45) {
			policies = append(policies, sequence(id)...)
		}
	}
	if policies != nil {
		d.add(extPolicies, g.chance(50), sequence(policies))
	}
	if g.chance(35) {
		d.add(extPolicyMappings, g.chance(50), sequence(g.several(func() []byte { return sequence(policy(), policy()) })))
	}
	if g.chance(60) {
		require, inhibit := tlv(0x80, []byte{byte(g.IntN(4))}), tlv(0x81, []byte{byte(g.IntN(2))})
		d.add(extPolicyConstraints, true, pick(g, sequence(require), sequence(inhibit), sequence(require, inhibit)))
	}
	if g.chance(25) {
		d.add(extInhibitAnyPolicy, true, integer(g.IntN(3)))
	}
}

func (g *chainGenerator) ca(subject, issuer entity) []byte {
	d := g.certificate(subject, issuer)
	switch {
	case g.chance(3):
		d.version = 1
	case g.chance(2):
		d.add(extBasicConstraints, true, sequence())
	case g.differs(4): // No basic constraints.
	case g.chance(25):
		d.add(extBasicConstraints, g.chance(80), sequence(derTrue, integer(g.IntN(4))))
	default:
		d.asCA()
	}
	if g.chance(3) {
		d.add(extKeyUsage, true, usageSignature)
	} else if g.chance(70) {
		d.add(extKeyUsage, g.chance(80), usageCertSign)
	}
	if g.chance(8) {
		d.add(extSAN, false, sequence(g.san()))
	}
	if g.constrained && g.chance(50) {
		g.addNameConstraints(d)
	}
	return d.sign()
}

func (g *chainGenerator) addNameConstraints(d *draft) {
	critical := g.chance(60)
	subtree := func(excluded bool) []byte {
		domain := pick(g, "example.test", ".example.test", "EXAMPLE.test", "a.example.test", "ample.test", "test", "")
		switch {
		case g.chance(20):
			return pick(g, ipRange("10.0.0.0", "255.0.0.0"), ipRange("10.1.2.4", "255.255.255.252"),
				ipRange("0.0.0.0", "0.0.0.0"), ipRange("fd00::", "ff00::"))
		case g.chance(20) && (!excluded || g.differs(100)):
			return pick(g, uriName(domain), emailName(domain), emailName("admin@Example.test"))
		case g.chance(5) && (!critical || g.differs(100)):
			return directoryName(commonName(utf8String, pick(g, "leaf", "other")))
		case g.differs(3):
			return pick(g, dnsName("example.test."), ipRange("10.0.0.0", "255.0.255.0"), uriName("10.1.2.3"))
		}
		return dnsName(domain)
	}
	permitted := tlv(0xa0, g.several(func() []byte { return sequence(subtree(false)) }))
	excluded := tlv(0xa1, sequence(subtree(true)))
	d.add(extNameConstraints, critical,
		pick(g, sequence(permitted), sequence(permitted), sequence(excluded), sequence(permitted, excluded)))
}

func (g *chainGenerator) san() []byte {
	domain := pick(g, "a.example.test", "A.EXAMPLE.TEST", "example.test", "x.a.example.test", "other.test")
	switch {
	case g.chance(20):
		return ipName(pick(g, "10.1.2.3", "10.1.2.5", "192.0.2.1", "fd00::1"))
	case g.chance(20):
		return dnsName("*." + domain[strings.Index(domain, ".")+1:])
	case g.chance(25):
		return pick(g, emailName("admin@"+domain), emailName(`"a b"@`+domain), uriName("spiffe://"+domain+"/x"),
			uriName("https://"+domain+":8443/"))
	case g.differs(8):
		return pick(g, dnsName(domain+"."), dnsName("a..test"), dnsName("é.test"), emailName("nobody"),
			emailName("a b@"+domain), uriName("urn:x"), uriName("https://10.1.2.3/"), uriName("https://a b/"),
			tlv(0x87, []byte{1, 2, 3}))
	}
	return dnsName(domain)
}

func (g *chainGenerator) leaf(issuer entity) []byte {
	subject := g.newEntity(pick(g, "leaf", "leaf.elsewhere.invalid"))
	if g.chance(4) {
		subject.name = issuer.name
	}
	if g.chance(2) {
		issuer = subject
	}
	d := g.certificate(subject, issuer)
	var names []byte
	if g.host != "" && g.chance(85) {
		names = dnsName(strings.TrimSuffix(g.host, "."))
		if g.host == "10.1.2.3" {
			names = ipName(g.host)
		}
	}
	if g.chance(70) {
		names = append(names, g.several(g.san)...)
	}
	if names != nil {
		d.add(extSAN, g.chance(10), sequence(names))
	} else if g.differs(10) {
		d.add(extSAN, true, sequence(directoryName(subject.name)))
	}
	if g.chance(60) {
		d.add(extKeyUsage, true, pick(g, usageSignature, usageEncipher, usageAgreement))
	}
	if g.chance(40) {
		d.add(extBasicConstraints, true, pick(g, sequence(), sequence(derTrue), sequence(integer(0))))
	}
	switch {
	case g.chance(2):
		d.version = 1
	case g.chance(1):
		d.publicKey = rsaPublicKeyInfo(512, 65537)
	case g.differs(5):
		d.publicKey = pick(g, rsaPublicKeyInfo(8200, 65537), rsaPublicKeyInfo(2048, 1<<33+1), compressedPublicKeyInfo(),
			sequence(sequence(oid(1, 3, 101, 113)), bitString(make([]byte, 57)))) // Ed448
	}
	return d.sign()
}

// rsaPublicKeyInfo returns a key of this size that has no known private key.
func rsaPublicKeyInfo(bits uint, exponent int) []byte {
	modulus := new(big.Int).Lsh(big.NewInt(1), bits-1)
	return must(x509.MarshalPKIXPublicKey(&rsa.PublicKey{N: modulus.SetBit(modulus, 0, 1), E: exponent}))
}

func compressedPublicKeyInfo() []byte {
	point := must(newECKey(elliptic.P256()).Public().(*ecdsa.PublicKey).Bytes())
	point[0] = 2 + point[64]&1
	return sequence(sequence(oid(1, 2, 840, 10045, 2, 1), oid(1, 2, 840, 10045, 3, 1, 7)), bitString(point[:33]))
}
