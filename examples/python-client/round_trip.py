"""Submits a task, waits for it and prints its result, with a client that was generated from the OpenAPI document.

docs/reference/http-api.md shows how to generate the orrery_client package. The node needs a function named "count".
"""

import json
import os
import time

from orrery_client import AuthenticatedClient
from orrery_client.api.default import list_tasks, show_task, submit_tasks
from orrery_client.models import SubmitTasksBody


def checked(response):
    """Exits if the request was rejected. The API returns errors as plain text."""
    if isinstance(response, str):
        raise SystemExit(response)
    return response


client = AuthenticatedClient(os.environ["ORRERY_URL"], token=os.environ["ORRERY_TOKEN"])
definitions = {"tasks": [{"id": "sales", "schedule": "now", "run": {"function": "count"}}]}
[accepted] = checked(submit_tasks.sync(client=client, body=SubmitTasksBody.from_dict(definitions))).accepted

for _ in range(120):
    execution = checked(show_task.sync(accepted.execution_id, client=client))
    if execution.state not in ("PENDING", "RUNNING"):
        break
    time.sleep(0.5)
print(json.dumps(execution.result, sort_keys=True))

for row in checked(list_tasks.sync(client=client, task="sales")).tasks:
    print(row.task, row.state, "on", row.worker)
