#pragma once
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/params.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

// What OpenSSL defines as macros with arguments is not imported into Swift.

// A higher minimum of the system (openssl.cnf) stays.
static inline int pgb_tls_set_minimum(SSL_CTX *context, int version) {
    if (SSL_CTX_get_min_proto_version(context) > version) return 1;
    return (int)SSL_CTX_set_min_proto_version(context, version);
}

static inline int pgb_tls_set_maximum(SSL_CTX *context, int version) {
    return (int)SSL_CTX_set_max_proto_version(context, version);
}

// Whether `context` would have agreed to the version and the cipher of an established connection.
static inline int pgb_tls_allows(SSL_CTX *context, const SSL *connection) {
    long version = SSL_version(connection), maximum = SSL_CTX_get_max_proto_version(context);
    if (version < SSL_CTX_get_min_proto_version(context) || (maximum != 0 && version > maximum)) return 0;
    const SSL_CIPHER *chosen = SSL_get_current_cipher(connection);
    STACK_OF(SSL_CIPHER) *ciphers = SSL_CTX_get_ciphers(context);
    for (int index = 0; chosen && index < sk_SSL_CIPHER_num(ciphers); index++) {
        if (SSL_CIPHER_get_id(sk_SSL_CIPHER_value(ciphers, index)) == SSL_CIPHER_get_id(chosen)) return 1;
    }
    return 0;
}

// Idle connections keep no buffers; of the chain only what the file holds is sent.
static inline void pgb_tls_keep_little(SSL_CTX *context) {
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
}

// Every connection has one handshake of its own.
static inline void pgb_tls_shake_hands_once(SSL_CTX *context) {
    SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(context, 0);
}

static inline int pgb_tls_set_server_name(SSL *connection, const char *name) {
    return (int)SSL_set_tlsext_host_name(connection, name);
}

static inline int pgb_select_postgresql(
    SSL *connection, const unsigned char **chosen, unsigned char *length, const unsigned char *offered, unsigned int count, void *unused) {
    static const unsigned char protocol[] = "\x0apostgresql";
    int result = SSL_select_next_proto((unsigned char **)chosen, length, protocol, sizeof protocol - 1, offered, count);
    return result == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

// A client that offers only other protocols by ALPN is refused.
static inline void pgb_tls_accept_postgresql(SSL_CTX *context) {
    SSL_CTX_set_alpn_select_cb(context, pgb_select_postgresql, NULL);
}

// Writes at most EVP_MAX_MD_SIZE bytes and returns their number; 0 if the signature has no hash function.
static inline unsigned int pgb_certificate_binding(X509 *certificate, unsigned char *hash) {
    int kind = NID_undef;
    unsigned int count = 0;
    if (X509_get_signature_info(certificate, &kind, NULL, NULL, NULL) != 1) return 0;
    const EVP_MD *digest = kind == NID_md5 || kind == NID_sha1 ? EVP_sha256() : EVP_get_digestbynid(kind);
    return digest && X509_digest(certificate, digest, hash, &count) == 1 ? count : 0;
}

// An empty buffer is "nothing yet", not the end.
static inline void pgb_bio_empty_means_wait(BIO *buffer) {
    BIO_set_mem_eof_return(buffer, -1);
}

static inline const GENERAL_NAME *pgb_general_name(const GENERAL_NAMES *names, int index) {
    return sk_GENERAL_NAME_value(names, index);
}

static inline int pgb_general_name_count(const GENERAL_NAMES *names) {
    return names ? sk_GENERAL_NAME_num(names) : 0;
}

static inline X509 *pgb_certificate(const STACK_OF(X509) *chain, int index) {
    return sk_X509_value(chain, index);
}

static inline int pgb_certificate_count(const STACK_OF(X509) *chain) {
    return chain ? sk_X509_num(chain) : 0;
}

// NULL when the library cannot: out of memory, or without SHA-256.
static inline EVP_MAC_CTX *pgb_hmac_sha256(const EVP_MAC *algorithm, const unsigned char *key, size_t count) {
    EVP_MAC_CTX *state = EVP_MAC_CTX_new((EVP_MAC *)algorithm);
    OSSL_PARAM settings[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, (char *)"SHA256", 0),
        OSSL_PARAM_construct_end(),
    };
    if (state && EVP_MAC_init(state, key, count, settings) != 1) {
        EVP_MAC_CTX_free(state);
        return NULL;
    }
    return state;
}

static inline EVP_PKEY *pgb_new_ec_key(void) {
    return EVP_EC_gen("P-256");
}

// Version, number, validity and key of a new certificate.
static inline int pgb_certificate_begin(
    X509 *certificate, const unsigned char *serial, size_t count, long long from, long long until, EVP_PKEY *key) {
    BIGNUM *number = BN_bin2bn(serial, (int)count, NULL);
    int is_done = number && BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate))
        && X509_set_version(certificate, X509_VERSION_3) == 1 && ASN1_TIME_set(X509_getm_notBefore(certificate), (time_t)from)
        && ASN1_TIME_set(X509_getm_notAfter(certificate), (time_t)until) && X509_set_pubkey(certificate, key) == 1;
    BN_free(number);
    return is_done;
}

static inline int pgb_certificate_add(X509 *certificate, X509 *issuer, int kind, const char *value) {
    X509V3_CTX context;
    X509V3_set_ctx_nodb(&context);
    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, kind, value);
    int is_done = extension && X509_add_ext(certificate, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return is_done;
}

static inline GENERAL_NAMES *pgb_new_names(void) {
    return sk_GENERAL_NAME_new_null();
}

// An address of either kind, else a host name.
static inline int pgb_names_add(GENERAL_NAMES *names, const char *text) {
    ASN1_STRING *address = a2i_IPADDRESS(text);
    GENERAL_NAME *name = GENERAL_NAME_new();
    ASN1_STRING *value = address ? address : ASN1_IA5STRING_new();
    if (!name || !value || (!address && ASN1_STRING_set(value, text, -1) != 1)) {
        ASN1_STRING_free(value);
        GENERAL_NAME_free(name);
        return 0;
    }
    GENERAL_NAME_set0_value(name, address ? GEN_IPADD : GEN_DNS, value);
    if (sk_GENERAL_NAME_push(names, name) > 0) return 1;
    GENERAL_NAME_free(name);
    return 0;
}
