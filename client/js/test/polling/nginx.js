// A load balancer as a careless operator sets it up: no upgrade headers, buffering, and round robin.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { userInfo } from "node:os";
import { join } from "node:path";
import { findProgram, until } from "../node.js";

/** @param {string} dir @param {number} port @param {number[]} nodePorts */
export async function startNginx(dir, port, nodePorts) {
  const buffers = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${kind};`);
  const config = `
    daemon off;
    master_process off;
    user ${userInfo().username};
    pid nginx.pid;
    events { worker_connections 16000; }
    http {
      access_log off;
      ${buffers.join(" ")}
      upstream nodes { ${nodePorts.map((node) => `server 127.0.0.1:${node};`).join(" ")} keepalive 256; }
      server {
        listen 127.0.0.1:${port};
        location / {
          proxy_pass https://nodes;
          proxy_ssl_protocols TLSv1.3;
          proxy_http_version 1.1;
          proxy_buffering on;
          proxy_set_header Connection "";
          proxy_set_header Host $http_host;
          proxy_set_header X-Forwarded-For 198.51.100.7;
        }
      }
    }`;
  await writeFile(join(dir, "nginx.conf"), config);
  const nginx = spawn(findProgram("nginx"), ["-p", dir, "-c", "nginx.conf", "-e", "nginx.log"], { stdio: "inherit" });
  const ended = once(nginx, "exit");
  await until(() => existsSync(join(dir, "nginx.pid")), "nginx listens");
  return {
    url: `http://127.0.0.1:${port}`,
    async stop() {
      nginx.kill("SIGKILL");
      await ended;
    },
  };
}
