import hmac
import os
import signal
import threading

from django.core.management.base import BaseCommand
from django.db import transaction

from ...models import Order


class Command(BaseCommand):
    help = "Signs a receipt for each new order, until SIGTERM."

    def handle(self, **_options: object) -> None:
        key = os.environb[b"RECEIPT_KEY"]
        stopping = threading.Event()
        signal.signal(signal.SIGTERM, lambda *_: stopping.set())
        while not stopping.is_set():
            if not sign_next_order(key):
                stopping.wait(1)


@transaction.atomic
def sign_next_order(key: bytes) -> bool:
    # The workers of other hosts skip the locked row.
    order = Order.objects.select_for_update(skip_locked=True).filter(receipt="").first()
    if order is None:
        return False
    order.receipt = hmac.new(key, f"{order.id} {order.item}".encode(), "sha256").hexdigest()
    order.save(update_fields=["receipt"])
    return True
