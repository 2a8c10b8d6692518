from django.db import models


class Order(models.Model):
    item = models.CharField(max_length=100)
    # The worker fills this in.
    receipt = models.CharField(max_length=64, blank=True, db_index=True)


class Report(models.Model):
    written = models.DateTimeField(auto_now_add=True)
    orders = models.IntegerField()
