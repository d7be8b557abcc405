# SPDX-License-Identifier: GPL-3.0-or-later
"""``Session.batch`` for fake sessions that answer single statements."""

from __future__ import annotations

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed


class Batches:
    """Passes each SELECT and SHOW of a batch to ``rows``, and other statements to ``execute``."""

    def rows(self, sql, values, *, within):
        row = self.one(sql, values, within=within)
        return [row] if row else []

    def batch(self, statements, *, within, secret=False):
        results = []
        try:
            for sql, values in statements:
                if sql.startswith(("SELECT", "SHOW")):
                    results.append(self.rows(sql, values, within=within))
                else:
                    self.execute(sql, values, within=within)
                    results.append([])
        except StatementFailed as error:
            error.completed = results
            raise
        return results
