// Writers with node-postgres, one pool for each connection string. load.py describes the arguments and the output.
"use strict";

const { setTimeout: sleep } = require("node:timers/promises");
const { Pool } = require("pg");

const PAUSE_MILLISECONDS = 200;
let isStopping = false;

function reportError(error) {
  console.log(`error ${String(error).replace(/\s+/g, " ")}`);
}

async function write(writer, pool) {
  for (let number = 1; !isStopping; number++) {
    const client = await pool.connect();
    try {
      await client.query("BEGIN");
      // Alternately the unnamed statement, which is the default, and a named one.
      const name = number % 2 === 0 ? "insert" : undefined;
      await client.query({ name, text: "INSERT INTO ledger (writer, number) VALUES ($1, $2)", values: [writer, number] });
      await client.query("COMMIT");
    } finally {
      client.release();
    }
    console.log(`ack ${writer} ${number}`);
    await sleep(PAUSE_MILLISECONDS);
  }
}

async function runPool(first, size, connectionString) {
  const pool = new Pool({ connectionString, max: size, idleTimeoutMillis: 0 });
  pool.on("error", reportError);
  pool.on("connect", (client) => client.on("error", reportError));
  await Promise.all(Array.from({ length: size }, (_, index) => write(first + index, pool).catch(reportError)));
  await pool.end();
}

const [first, size, ...connectionStrings] = process.argv.slice(2);
process.stdin.on("end", () => (isStopping = true)).resume();
connectionStrings.forEach((string, index) => runPool(Number(first) + index * Number(size), Number(size), string));
