from django.conf import settings
from django.forms import modelform_factory
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render

from .models import Order

OrderForm = modelform_factory(Order, exclude=["receipt"])


def index(request: HttpRequest) -> HttpResponse:
    form = OrderForm(request.POST or None)
    if form.is_valid():
        form.save()
        return redirect("/")
    return render(request, "shop/index.html", {"form": form, "orders": Order.objects.count(), "release": settings.RELEASE})


def health(_request: HttpRequest) -> HttpResponse:
    # With a query, a wrong password or a missing migration stops a rollout.
    Order.objects.first()
    return HttpResponse("ok\n")
