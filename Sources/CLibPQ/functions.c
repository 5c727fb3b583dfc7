#include "CLibPQ.h"
#include "pgb_library.h"

// Loaded with the first function: the client, the guard and a witness need none of them.
#define TAKE(...) PGB_TAKE(PGB_LIBPQ, __VA_ARGS__)

TAKE(int, PQbackendPID, (const PGconn *conn), conn)
TAKE(void, PQclear, (PGresult *res), res)
TAKE(PostgresPollingStatusType, PQconnectPoll, (PGconn *conn), conn)
TAKE(PGconn *, PQconnectStart, (const char *conninfo), conninfo)
TAKE(PGconn *, PQconnectStartParams, (const char *const *keywords, const char *const *values, int expand_dbname), keywords,
     values, expand_dbname)
TAKE(PGconn *, PQconnectdb, (const char *conninfo), conninfo)
TAKE(void, PQconninfoFree, (PQconninfoOption *options), options)
TAKE(PQconninfoOption *, PQconninfoParse, (const char *conninfo, char **message), conninfo, message)
TAKE(int, PQconsumeInput, (PGconn *conn), conn)
TAKE(char *, PQencryptPasswordConn, (PGconn *conn, const char *passwd, const char *user, const char *algorithm), conn, passwd,
     user, algorithm)
TAKE(char *, PQerrorMessage, (const PGconn *conn), conn)
TAKE(PGresult *, PQexec, (PGconn *conn, const char *query), conn, query)
TAKE(void, PQfinish, (PGconn *conn), conn)
TAKE(int, PQflush, (PGconn *conn), conn)
TAKE(void, PQfreemem, (void *ptr), ptr)
TAKE(PGresult *, PQgetResult, (PGconn *conn), conn)
TAKE(int, PQgetisnull, (const PGresult *res, int row, int column), res, row, column)
TAKE(char *, PQgetvalue, (const PGresult *res, int row, int column), res, row, column)
TAKE(int, PQisBusy, (PGconn *conn), conn)
TAKE(int, PQnfields, (const PGresult *res), res)
TAKE(int, PQntuples, (const PGresult *res), res)
TAKE(char *, PQresultErrorField, (const PGresult *res, int field), res, field)
TAKE(ExecStatusType, PQresultStatus, (const PGresult *res), res)
TAKE(int, PQsendQuery, (PGconn *conn, const char *query), conn, query)
TAKE(int, PQsendQueryParams,
     (PGconn *conn, const char *command, int count, const Oid *types, const char *const *values, const int *lengths, const int *formats,
      int result_format),
     conn, command, count, types, values, lengths, formats, result_format)
TAKE(PGVerbosity, PQsetErrorVerbosity, (PGconn *conn, PGVerbosity verbosity), conn, verbosity)
TAKE(PQnoticeProcessor, PQsetNoticeProcessor, (PGconn *conn, PQnoticeProcessor processor, void *argument), conn, processor, argument)
TAKE(int, PQsetnonblocking, (PGconn *conn, int value), conn, value)
TAKE(int, PQsocket, (const PGconn *conn), conn)
TAKE(ConnStatusType, PQstatus, (const PGconn *conn), conn)
TAKE(PGTransactionStatusType, PQtransactionStatus, (const PGconn *conn), conn)
