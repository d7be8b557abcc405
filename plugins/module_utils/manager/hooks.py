# SPDX-License-Identifier: BSD-2-Clause
"""Delivers one hook, once: a program, an HTTP POST or mail. ``recover.py`` decides when, and retries."""

from __future__ import annotations

import base64
import contextlib
import email.message
import email.utils
import hashlib
import hmac
import http.client
import json
import os
import signal
import smtplib
import ssl
import subprocess
import threading
import urllib.error
import urllib.parse
import urllib.request
from typing import IO, Any, Mapping, NamedTuple

from ..services.hook_environment import hook_environment
from .config import Hook
from .hook_template import line, substitute

SIGNATURE, DELIVERY = "X-Hub-Signature-256", "X-Lossless-Delivery"
_OUTPUT = 500
"""Number of characters of a hook's output to keep."""
_RETRYABLE = (408, 429)
_OUTPUT_TIMEOUT = 0.5
"""Seconds to wait for the remaining output of a failed program."""


class DeliveryResult(NamedTuple):
    """The result of a delivery. ``trouble``: the error, or empty. ``final``: a retry would not help."""

    error: str = ""
    final: bool = False


def deliver(hook: Hook, facts: Mapping[str, Any]) -> DeliveryResult:
    if hook.run:
        return DeliveryResult(_run_program(hook, facts))
    try:
        if hook.url.startswith("smtp"):
            refused = _mail(hook, facts)
            # A retry would send a duplicate to the recipients that were accepted.
            return DeliveryResult(_refused_text(refused), final=bool(refused))
        _post(hook, facts)
    except urllib.error.HTTPError as error:
        if error.code == http.client.SEE_OTHER:
            # 303 means that the request was processed; only its result is at another URL.
            return DeliveryResult()
        hint = ", a redirect: set url to its target" if 300 <= error.code < 400 else ""
        return DeliveryResult(
            f"returned status {error.code}{hint}", final=error.code < 500 and error.code not in _RETRYABLE
        )
    except smtplib.SMTPRecipientsRefused as error:
        return DeliveryResult(
            _refused_text(error.recipients), final=all(code >= 500 for code, _reply in error.recipients.values())
        )
    except smtplib.SMTPResponseException as error:
        return DeliveryResult(f"returned status {error.smtp_code}", final=error.smtp_code >= 500)
    except (OSError, ValueError, http.client.HTTPException) as error:
        # The reason of a URLError can be a string. The URL and headers may contain secrets, so they are not quoted.
        return DeliveryResult(
            f"{type(error).__name__}: {getattr(error, 'strerror', None) or getattr(error, 'reason', '')}"
        )
    return DeliveryResult()


def deliver_with_timeout(hook: Hook, facts: Mapping[str, Any]) -> DeliveryResult:
    """Deliver a hook within an overall timeout. A socket timeout applies to each operation, and not to DNS lookups."""
    if hook.run:
        return deliver(hook, facts)
    results = [DeliveryResult(_timeout_text(hook))]
    thread = threading.Thread(target=lambda: results.append(deliver(hook, facts)), name="hook", daemon=True)
    thread.start()
    thread.join(hook.timeout)
    return results[-1]


def _timeout_text(hook: Hook) -> str:
    return f"timed out after {hook.timeout:g} s"


def _refused_text(refused: Mapping[str, tuple[int, bytes]]) -> str:
    return "; ".join(f"returned status {code} for {whom}" for whom, (code, _reply) in refused.items())


def _run_program(hook: Hook, facts: Mapping[str, Any]) -> str:
    try:
        # Start a new session, so that a timeout also kills the hook's child processes.
        # pylint: disable-next=ansible-bad-function
        process = subprocess.Popen(
            hook.run,
            bufsize=0,
            env=hook_environment(facts),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )
    except OSError as error:
        return f"{hook.run[0]}: {error.strerror}"
    # Wait for the process to exit, not for EOF: a background child can keep the pipe open.
    output = bytearray()
    reading = threading.Thread(target=_keep_tail, args=(process.stdout, output), name="hook", daemon=True)
    reading.start()
    try:
        if process.wait(hook.timeout) == 0:
            return ""
    except subprocess.TimeoutExpired:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()
        return _timeout_text(hook)
    reading.join(min(_OUTPUT_TIMEOUT, hook.timeout))
    content = bytes(output).decode("utf-8", "replace").strip()[-_OUTPUT:]
    return f"exited with status {process.returncode}" + (f": {content}" if content else "")


def _keep_tail(pipe: IO[bytes], tail: bytearray) -> None:
    with pipe:
        for piece in iter(lambda: pipe.read(65536), b""):
            tail[:] = (tail + piece)[-8 * _OUTPUT :]


class _NoRedirection(urllib.request.HTTPRedirectHandler):
    """Rejects redirects: urllib would follow with a GET without the body, and its success would look like delivery."""

    def redirect_request(self, *_arguments: Any, **_named: Any) -> None:
        return None


def _post(hook: Hook, facts: Mapping[str, Any]) -> None:
    body = json.dumps(substitute(hook.body, facts) if hook.body else facts, default=str).encode()
    headers = {"Content-Type": "application/json", "User-Agent": "lossless.mysql_ha"}
    where = urllib.parse.urlsplit(hook.url)
    if where.username is not None:
        # urllib would treat the credentials as part of the host name and send them to the DNS server.
        login = urllib.parse.unquote_to_bytes(f"{where.username}:{where.password or ''}")
        headers["Authorization"] = f"Basic {base64.b64encode(login).decode()}"
    headers.update({DELIVERY: f"{facts['id']}-{facts['when']}", **hook.headers})
    if hook.secret:
        headers[SIGNATURE] = f"sha256={hmac.new(hook.secret.encode(), body, hashlib.sha256).hexdigest()}"
    url = where._replace(netloc=where.netloc.rpartition("@")[2]).geturl()
    request = urllib.request.Request(url, data=body, headers=headers, method="POST")
    trusting = [urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=hook.ca))] if hook.ca else []
    with urllib.request.build_opener(_NoRedirection, *trusting).open(request, timeout=hook.timeout) as answer:
        answer.read(_OUTPUT)


def _mail(hook: Hook, facts: Mapping[str, Any]) -> Mapping[str, tuple[int, bytes]]:
    """Send the mail and return the refused recipients if others were accepted. A password requires verified TLS."""
    where = urllib.parse.urlsplit(hook.url)
    content = substitute({"subject": "${summary}", "text": "${summary}\n\n${next_step}", **hook.body}, facts)
    message = email.message.EmailMessage()
    # Some providers bounce mail without a Message-ID, and not every relay adds one.
    domain = email.utils.parseaddr(hook.headers["From"])[1].rpartition("@")[2] or "localhost"
    own = {"Subject": line(content["subject"]), "Date": email.utils.formatdate()}
    for name, value in {**own, "Message-ID": email.utils.make_msgid(domain=domain), **hook.headers}.items():
        del message[name]
        message[name] = value
    message.set_content(str(content["text"]))
    context = ssl.create_default_context(cafile=hook.ca or None)
    host, port = where.hostname or "", where.port or 0
    with (
        smtplib.SMTP_SSL(host, port, timeout=hook.timeout, context=context)
        if where.scheme == "smtps"
        else smtplib.SMTP(host, port, timeout=hook.timeout)
    ) as server:
        if where.scheme == "smtp" and (where.username or hook.ca):
            server.starttls(context=context)
        if where.username:
            server.login(urllib.parse.unquote(where.username), hook.secret)
        return server.send_message(message)
