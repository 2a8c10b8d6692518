from django.core.management.base import BaseCommand

from ...models import Order, Report


class Command(BaseCommand):
    help = "Records the number of orders."

    def handle(self, **_options: object) -> None:
        Report.objects.create(orders=Order.objects.count())
