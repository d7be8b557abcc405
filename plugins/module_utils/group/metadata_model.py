# SPDX-License-Identifier: BSD-2-Clause
"""The DDL of the InnoDB Cluster metadata schema, which MySQL Router and MySQL Shell read. Pure.

Names, types and column order are their interface: when MySQL Shell upgrades the schema, it copies each table without
naming columns, and stops at a table that it does not know. The stored procedures serve ClusterSets and are omitted.
"""

from __future__ import annotations

from typing import Iterator, Sequence

from ..server.accounts import METADATA

_ASCII = "CHARACTER SET ascii COLLATE ascii_general_ci"
_ID, _SET_ID = f"CHAR(36) {_ASCII}", f"VARCHAR(36) {_ASCII}"
_CHANGE = "view_change_reason VARCHAR(32), view_change_time TIMESTAMP(6) NULL, view_change_info JSON, attributes JSON"
_OF_CLUSTER = "FOREIGN KEY (cluster_id) REFERENCES clusters (cluster_id)"
_OF_SET = "FOREIGN KEY (clusterset_id) REFERENCES clustersets (clusterset_id)"

_TABLES = {
    "clustersets": f"""clusterset_id {_SET_ID} PRIMARY KEY, domain_name VARCHAR(63) NOT NULL, options JSON,
        attributes JSON, router_options JSON, topology_type ENUM('SINGLE-PRIMARY-STAR')""",
    "clusters": f"""cluster_id {_ID} PRIMARY KEY, cluster_name VARCHAR(63) NOT NULL UNIQUE, description TEXT,
        options JSON, attributes JSON, cluster_type ENUM('gr', 'ar') NOT NULL,
        primary_mode ENUM('pm', 'mm') NOT NULL DEFAULT 'pm', router_options JSON, clusterset_id {_SET_ID}""",
    "instances": f"""instance_id INT UNSIGNED AUTO_INCREMENT, cluster_id {_ID} NOT NULL, address VARCHAR(265) {_ASCII},
        mysql_server_uuid CHAR(36) NOT NULL, instance_name VARCHAR(265) NOT NULL, addresses JSON NOT NULL,
        attributes JSON, description TEXT, instance_type ENUM('group-member', 'async-member', 'read-replica') NOT NULL,
        PRIMARY KEY (instance_id, cluster_id), {_OF_CLUSTER}""",
    "async_cluster_views": f"""cluster_id {_ID}, view_id INT UNSIGNED, topology_type ENUM('SINGLE-PRIMARY-TREE'),
        {_CHANGE}, PRIMARY KEY (cluster_id, view_id), KEY (view_id), {_OF_CLUSTER}""",
    "async_cluster_members": f"""cluster_id {_ID}, view_id INT UNSIGNED, instance_id INT UNSIGNED,
        master_instance_id INT UNSIGNED, primary_master BOOL, attributes JSON,
        PRIMARY KEY (cluster_id, view_id, instance_id), KEY (view_id), KEY (instance_id),
        FOREIGN KEY (cluster_id, view_id) REFERENCES async_cluster_views (cluster_id, view_id)""",
    "clusterset_views": f"""clusterset_id {_SET_ID}, view_id BIGINT UNSIGNED, topology_type ENUM('SINGLE-PRIMARY-TREE'),
        {_CHANGE}, PRIMARY KEY (clusterset_id, view_id), KEY (view_id), {_OF_SET}""",
    "clusterset_members": f"""clusterset_id {_SET_ID}, view_id BIGINT UNSIGNED, cluster_id {_SET_ID},
        master_cluster_id {_SET_ID}, primary_cluster BOOL, attributes JSON,
        PRIMARY KEY (clusterset_id, view_id, cluster_id)""",
    "routers": f"""router_id INT UNSIGNED AUTO_INCREMENT PRIMARY KEY, router_name VARCHAR(265) NOT NULL,
        product_name VARCHAR(128) NOT NULL, address VARCHAR(256) {_ASCII} NOT NULL, version VARCHAR(12),
        last_check_in TIMESTAMP NULL, attributes JSON, cluster_id {_ID}, options JSON, clusterset_id {_SET_ID},
        UNIQUE (address, router_name)""",
    "router_rest_accounts": f"""cluster_id {_ID}, user VARCHAR(256),
        authentication_method VARCHAR(64) DEFAULT 'modular_crypt_format', authentication_string TEXT {_ASCII},
        description VARCHAR(255), privileges JSON, attributes JSON, PRIMARY KEY (cluster_id, user)""",
}
_TABLES_OF_2_4 = {
    "routing_guidelines": f"""guideline_id {_SET_ID} PRIMARY KEY, name VARCHAR(63) UNIQUE, guideline JSON,
        clusterset_id {_SET_ID}, cluster_id {_SET_ID}, last_update TIMESTAMP NULL, default_guideline BOOL NOT NULL,
        {_OF_SET}, {_OF_CLUSTER}""",
    "router_stats": "router_id INT UNSIGNED PRIMARY KEY, last_check_in TIMESTAMP NULL",
}

_NEWEST_OF_SET = "view_id = (SELECT MAX(view_id) FROM clusterset_views v WHERE v.clusterset_id = x.clusterset_id)"
_NEWEST_OF_CLUSTER = "view_id = (SELECT MAX(view_id) FROM async_cluster_views v WHERE v.cluster_id = x.cluster_id)"
_LABEL = "CONCAT(r.address, '::', r.router_name) AS router_label"
_VIEWS = {
    "v2_clusters": "SELECT cluster_type, primary_mode, cluster_id, cluster_name, router_options FROM clusters",
    "v2_gr_clusters": """SELECT cluster_type, primary_mode, cluster_id, cluster_name,
        attributes->>'$.group_replication_group_name' AS group_name, attributes, options, router_options, description,
        clusterset_id FROM clusters WHERE cluster_type = 'gr'""",
    "v2_instances": """SELECT instance_id, cluster_id, instance_name AS label, mysql_server_uuid, address,
        addresses->>'$.mysqlClassic' AS endpoint, addresses->>'$.mysqlX' AS xendpoint,
        JSON_SET(IFNULL(attributes, '{}'), '$.instance_type', instance_type) AS attributes, instance_type
        FROM instances""",
    "v2_this_instance": """SELECT cluster_id, instance_id, instance_type, cluster_name, cluster_type
        FROM instances JOIN clusters USING (cluster_id) WHERE CAST(mysql_server_uuid AS BINARY) = (SELECT
        CAST(VARIABLE_VALUE AS BINARY) FROM performance_schema.global_variables WHERE VARIABLE_NAME = 'server_uuid')""",
    "v2_routers": """SELECT router_id, cluster_id, router_name, product_name, address, version, last_check_in,
        attributes, options, clusterset_id FROM routers""",
    "v2_router_rest_accounts": "SELECT * FROM router_rest_accounts",
    "v2_router_options": f"""SELECT r.router_id, {_LABEL}, r.cluster_id, r.clusterset_id, JSON_MERGE_PATCH(
        IFNULL(s.router_options, '{{}}'), IFNULL(c.router_options, '{{}}'), IFNULL(r.options, '{{}}')) AS router_options
        FROM routers r LEFT JOIN clusters c ON c.cluster_id = r.cluster_id
        LEFT JOIN clustersets s ON s.clusterset_id = r.clusterset_id""",
    "v2_cs_router_options": """SELECT router_id, router_label, clusterset_id, router_options FROM v2_router_options
        WHERE clusterset_id IS NOT NULL""",
    "v2_cs_clustersets": f"""SELECT view_id, x.topology_type AS async_topology_type, clusterset_id, domain_name,
        s.attributes, options, router_options FROM clusterset_views x JOIN clustersets s USING (clusterset_id)
        WHERE {_NEWEST_OF_SET}""",
    "v2_cs_members": f"""SELECT view_id, x.clusterset_id, cluster_id, cluster_name,
        IF(primary_cluster, 'PRIMARY', 'REPLICA') AS member_role, master_cluster_id,
        x.attributes->'$.invalidated' IS NOT NULL AS invalidated
        FROM clusterset_members x JOIN clusters USING (cluster_id) WHERE {_NEWEST_OF_SET}""",
    "v2_ar_clusters": f"""SELECT view_id, cluster_type, primary_mode, topology_type AS async_topology_type, cluster_id,
        cluster_name, c.attributes, options, router_options, description, clusterset_id
        FROM async_cluster_views x JOIN clusters c USING (cluster_id) WHERE {_NEWEST_OF_CLUSTER}""",
    "v2_ar_members": f"""SELECT view_id, x.cluster_id, x.instance_id, i.instance_name AS label,
        i.mysql_server_uuid AS member_id, IF(primary_master, 'PRIMARY', 'SECONDARY') AS member_role, master_instance_id,
        m.mysql_server_uuid AS master_member_id FROM async_cluster_members x
        LEFT JOIN instances i ON i.instance_id = x.instance_id
        LEFT JOIN instances m ON m.instance_id = master_instance_id WHERE {_NEWEST_OF_CLUSTER}""",
}


def statements(server: Sequence[int]) -> Iterator[str]:
    """Yield idempotent DDL for the schema version that MySQL Shell of the server's series expects.

    The ``schema_version`` view comes last: without it, no client reads the rest.
    """
    minor = 4 if tuple(server) >= (9, 6) else 2
    yield f"CREATE DATABASE IF NOT EXISTS {METADATA} CHARACTER SET utf8mb4"
    yield f"USE {METADATA}"
    for name, columns in {**_TABLES, **(_TABLES_OF_2_4 if minor == 4 else {})}.items():
        yield f"CREATE TABLE IF NOT EXISTS {name} ({columns}) ENGINE=InnoDB ROW_FORMAT=DYNAMIC"
    for name, query in {**_VIEWS, "schema_version": f"SELECT 2 AS major, {minor} AS minor, 0 AS patch"}.items():
        yield f"CREATE OR REPLACE SQL SECURITY INVOKER VIEW {name} AS {query}"
